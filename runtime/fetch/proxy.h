// SPDX-License-Identifier: Apache-2.0
/* NO_PROXY matching, compatible with Go and therefore Docker. Thread-safe.
 * An entry is "*", an address, a CIDR, "corp.lan" (with subdomains), or ".corp.lan" or "*.corp.lan" (subdomains
 * only). Any entry but a CIDR may have a port. */
#ifndef ORLOP_FETCH_PROXY_H
#define ORLOP_FETCH_PROXY_H

/* LIST is separated by commas or spaces, and may be NULL. An IPv6 HOST is in brackets. */
bool fetch_no_proxy_matches(const char *list, const char *host, const char *port);

#endif
