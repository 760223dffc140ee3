// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

struct address {
    int family; /* 0: none */
    unsigned char bytes[sizeof(struct in6_addr)];
};

static struct address parse(const char *text, size_t n) {
    struct address a = {0};
    char bare[INET6_ADDRSTRLEN];
    bool brackets = n > 2 && text[0] == '[' && text[n - 1] == ']';
    if (n >= sizeof bare) return a;
    (void) snprintf(bare, sizeof bare, "%.*s", (int) (n - 2 * brackets), text + brackets);
    if (inet_pton(AF_INET, bare, a.bytes) == 1)
        a.family = AF_INET;
    else if (inet_pton(AF_INET6, bare, a.bytes) == 1)
        a.family = AF_INET6;
    return a;
}

int fetch_network_has(const char *network, const char *host) {
    size_t n = strcspn(network, "/");
    struct address net = parse(network, n), a = parse(host, strlen(host));
    uint32_t all = net.family == AF_INET ? 32 : 128, prefix = all;
    if (!net.family || (network[n] && str_to_u32(network + n + 1, all, &prefix) < 0)) return -1;
    size_t whole = prefix / 8, rest = prefix % 8;
    if (a.family != net.family || memcmp(a.bytes, net.bytes, whole) != 0) return 0;
    return rest == 0 || (a.bytes[whole] ^ net.bytes[whole]) >> (8 - rest) == 0;
}

/* 64:ff9b::/96: on machines without IPv4 every registry that has nothing else is reached so. */
static bool is_nat64(const struct in6_addr *a) {
    static const unsigned char prefix[12] = {0, 0x64, 0xff, 0x9b};
    return memcmp(a->s6_addr, prefix, sizeof prefix) == 0;
}

const struct sockaddr *fetch_unwrap(const struct sockaddr *a, struct sockaddr_in *buf) {
    struct sockaddr_in6 in6;
    if (a->sa_family != AF_INET6) return a;
    memcpy(&in6, a, sizeof in6);
    if (!IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr) && !is_nat64(&in6.sin6_addr)) return a;
    *buf = (struct sockaddr_in){.sin_family = AF_INET};
    memcpy(&buf->sin_addr, &in6.sin6_addr.s6_addr[12], sizeof buf->sin_addr);
    return (const struct sockaddr *) buf;
}

/* IANA's registries of addresses for special purposes, multicast, and what is the provider's own on each machine of
 * Azure. Of IPv6 only 2000::/3 is given out. */
static bool is_special(const char *host) {
    static const char *const networks[] = {
        "0.0.0.0/8",     "10.0.0.0/8",      "100.64.0.0/10",  "127.0.0.0/8",    "169.254.0.0/16",
        "172.16.0.0/12", "192.0.0.0/24",    "192.0.2.0/24",   "192.88.99.0/24", "192.168.0.0/16",
        "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",    "168.63.129.16/32",
        "2001::/23",     "2001:db8::/32",   "2002::/16",      "3fff::/20"};
    for (size_t i = 0; i < array_len(networks); i++)
        if (fetch_network_has(networks[i], host) > 0) return true;
    return strchr(host, ':') && fetch_network_has("2000::/3", host) <= 0;
}

bool fetch_is_global(const struct sockaddr *a) {
    char host[INET6_ADDRSTRLEN];
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    a = fetch_unwrap(a, &in);
    if (a->sa_family == AF_INET) {
        memcpy(&in, a, sizeof in);
        return inet_ntop(AF_INET, &in.sin_addr, host, sizeof host) && !is_special(host);
    }
    if (a->sa_family != AF_INET6) return false;
    memcpy(&in6, a, sizeof in6);
    return inet_ntop(AF_INET6, &in6.sin6_addr, host, sizeof host) && !is_special(host);
}
