// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/cidr.h"

/* Like cidr_parse, but the address may be in brackets. */
static bool parse_bracketed_cidr(const char *text, struct cidr *ret) {
    char bare[INET6_ADDRSTRLEN + sizeof "/128"];
    size_t n = strcspn(text, "/");
    if (n <= 2 || text[0] != '[' || text[n - 1] != ']') return cidr_parse(text, ret);
    int len = snprintf(bare, sizeof bare, "%.*s%s", (int) n - 2, text + 1, text + n);
    return (size_t) len < sizeof bare && cidr_parse(bare, ret);
}

int fetch_cidr_contains_host(const char *network, const char *host) {
    struct cidr net, address;
    if (!parse_bracketed_cidr(network, &net)) return -1;
    return !strchr(host, '/') && parse_bracketed_cidr(host, &address) &&
           cidr_contains(&net, &address);
}

/* On an IPv6-only host, IPv4-only registries are reached through the NAT64 prefix
 * 64:ff9b::/96. */
static bool is_nat64(const struct in6_addr *a) {
    static const unsigned char prefix[12] = {0, 0x64, 0xff, 0x9b};
    return memcmp(a->s6_addr, prefix, sizeof prefix) == 0;
}

const struct sockaddr *fetch_unwrap_embedded_ipv4(const struct sockaddr *a,
                                                  struct sockaddr_in *buf) {
    struct sockaddr_in6 in6;
    if (a->sa_family != AF_INET6) return a;
    memcpy(&in6, a, sizeof in6);
    if (!IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr) && !is_nat64(&in6.sin6_addr)) return a;
    *buf = (struct sockaddr_in){.sin_family = AF_INET};
    memcpy(&buf->sin_addr, &in6.sin6_addr.s6_addr[12], sizeof buf->sin_addr);
    return (const struct sockaddr *) buf;
}

bool fetch_is_public_address(const struct sockaddr *a) {
    struct sockaddr_in unwrapped, in;
    struct sockaddr_in6 in6;
    struct cidr address = {.prefix_len = 128, .v6 = true};
    a = fetch_unwrap_embedded_ipv4(a, &unwrapped);
    if (a->sa_family == AF_INET) {
        memcpy(&in, a, sizeof in);
        address = cidr_of_ipv4(ntohl(in.sin_addr.s_addr));
    } else if (a->sa_family == AF_INET6) {
        memcpy(&in6, a, sizeof in6);
        memcpy(address.bytes, &in6.sin6_addr, sizeof address.bytes);
    } else {
        return false;
    }
    return cidr_is_public(&address);
}
