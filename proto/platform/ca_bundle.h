// SPDX-License-Identifier: Apache-2.0
/* Finds the host's file of trusted CA certificates. */
#ifndef ORLOP_PROTO_PLATFORM_CA_BUNDLE_H
#define ORLOP_PROTO_PLATFORM_CA_BUNDLE_H

#define CA_BUNDLE_DEFAULT "/etc/ssl/certs/ca-certificates.crt"

/* Returns the first of the distributions' usual paths that exists below ROOT ("" for this host), without ROOT; or NULL. */
const char *ca_bundle_find(const char *root);

#endif
