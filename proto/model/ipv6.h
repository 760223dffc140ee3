// SPDX-License-Identifier: Apache-2.0
/* IPv6 addresses in dual-stack networks. The functions are pure.
 *
 * The scheduler allocates only IPv4 addresses, and they identify tasks and services everywhere. A task's *automatic*
 * IPv6 address is its network's range followed by the low bits of its IPv4 address, so it inherits the cooldown and
 * the per-node blocks. A *static* address (ipv6_address) replaces the automatic one.
 *
 *   IPV6_POOL_PREFIX:N::/64              network number N, unless it has an explicit subnet
 *   IPV6_POOL_PREFIX:ffff:0:N:<IPv4>     a service's VIP in network N
 *   IPV6_POOL_PREFIX:ffff:1::<number>    a node in the overlay */
#ifndef ORLOP_PROTO_MODEL_IPV6_H
#define ORLOP_PROTO_MODEL_IPV6_H

#include "manifest.pb-c.h"
#include "proto/base/cidr.h"
#include "proto/base/err.h"

#define IPV6_POOL_PREFIX "fd6f:726c:6f70"
#define IPV6_POOL IPV6_POOL_PREFIX "::/48"
#define IPV6_VIP_POOL IPV6_POOL_PREFIX ":ffff::/80"
enum {
    IPV6_EMBEDDING_LEN =
        96, /* up to this prefix length, an address has room for a whole IPv4 address */
    IPV6_LINK_MTU_MIN = 1280,
};

struct ipv6_network {
    struct cidr subnet, range, gateway;
};

/* Fills in the defaults. False if C is NULL, invalid, or has no subnet. */
bool ipv6_network_parse(const Orlop__Ipv6Config *c, struct ipv6_network *ret);
/* Parses a single IPv6 address. RET is unchanged on failure. */
bool ipv6_parse(const char *text, struct cidr *ret);

bool ipv6_overlaps_pool(const struct cidr *c);
struct cidr ipv6_pool_subnet(uint32_t network);
struct cidr ipv6_vip(uint32_t network, uint32_t vip);
struct cidr ipv6_vip_range(uint32_t network);
struct cidr ipv6_of_node(uint32_t number);

struct cidr ipv6_derive_from_ipv4(const struct ipv6_network *n, uint32_t ipv4);
/* The inverse, for a network with the IPv4 SUBNET. Returns 0 if ADDRESS is not automatic. */
uint32_t ipv6_recover_ipv4(const struct ipv6_network *n, uint32_t subnet, uint32_t prefix_len,
                           const struct cidr *address);
uint32_t ipv6_low_bits(const struct cidr *address);

/* Validates a network that has `ipv6`, and a static address in a network with C (may be NULL). -EINVAL. */
must_use int ipv6_check_network(const Orlop__Network *n, struct err *err);
must_use int ipv6_check_static(const Orlop__Ipv6Config *c, const char *address, struct err *err);

#endif
