// SPDX-License-Identifier: Apache-2.0
/* Matches and classifies IP addresses and networks: 10.1.2.3, 10.0.0.0/8, [2001:db8::1]. The functions are pure. */
#ifndef ORLOP_FETCH_ADDRESS_H
#define ORLOP_FETCH_ADDRESS_H

#include <sys/socket.h>

/* Tests whether the address HOST is in NETWORK, which may have host bits. -1: NETWORK is invalid. */
int fetch_cidr_contains_host(const char *network, const char *host);

/* Extracts the IPv4 address of an IPv4-mapped or NAT64 address into BUF; otherwise returns A. */
const struct sockaddr *fetch_unwrap_embedded_ipv4(const struct sockaddr *a,
                                                  struct sockaddr_in *buf);
/* True if A is globally routable. */
bool fetch_is_public_address(const struct sockaddr *a);

#endif
