// SPDX-License-Identifier: Apache-2.0
/* Copies resolver configuration and certificates into the sandbox root. Call before starting threads.
 * In certs.d/HOST[:PORT], *.crt files are additional CAs, and X.cert with X.key is a client certificate. Dotfiles
 * are ignored. certs.d is in /etc/containers and /etc/docker, unless the colon-separated ORLOP_CERTS_DIRS is set. */
#ifndef ORLOP_FETCH_TRUST_H
#define ORLOP_FETCH_TRUST_H

#include "runtime/fetch/endpoint.h"

/* In the new root: */
#define FETCH_CA_FILE "/ca.pem"
#define FETCH_CERT_FILE "/client.cert"
#define FETCH_KEY_FILE "/client.key"

struct fetch_trust {
    bool named; /* certs.d lists the registry, so it counts as configured (endpoint.h) */
    char client_host[FETCH_HOST_MAX]; /* host of the client certificate, or "" */
    char missing_cas[256];            /* path of the system CA bundle if missing, or "" */
    char empty_ca[256]; /* a file of certs.d that should have a certificate, and has none */
};

/* Populates ROOT for the N endpoints E. */
must_use int fetch_copy_dns_and_tls_files(int root, const struct fetch_endpoint *e, size_t n,
                                          struct fetch_trust *ret, struct err *err);

#endif
