// SPDX-License-Identifier: Apache-2.0
/* Translates between the IPv4 and IPv6 addresses (ipv6.h) of the tasks in a node's view. A map is immutable, and NULL
 * is the empty map. */
#ifndef ORLOP_PROTO_MODEL_IPV6_MAP_H
#define ORLOP_PROTO_MODEL_IPV6_MAP_H

#include "agent.pb-c.h"
#include "proto/model/ipv6.h"

struct ipv6_map_network {
    uint32_t id, subnet, prefix_len, gateway; /* IPv4 */
    struct ipv6_network v6;
};

struct ipv6_static {
    uint32_t ipv4;
    struct cidr address;
};

struct ipv6_map {
    struct ipv6_map_network *networks, *by_ipv6; /* the same entries, sorted by either subnet */
    size_t n_networks;
    struct ipv6_static *statics, *statics_by_ipv6;
    size_t n_statics;
};

/* Omits networks without IPv6, and those whose IPv6 subnet is invalid or inside another's. -ENOMEM. */
must_use int ipv6_map_new(Orlop__ViewNetwork *const *networks, size_t n, struct ipv6_map **ret);
void ipv6_map_free(struct ipv6_map *m);

/* These return the dual-stack network that contains an address, or NULL. */
const struct ipv6_map_network *ipv6_map_network(const struct ipv6_map *m, uint32_t ipv4);
const struct ipv6_map_network *ipv6_map_network6(const struct ipv6_map *m,
                                                 const struct cidr *address);

/* Gets the IPv6 address of a task or gateway. False if it has none. */
bool ipv6_map_to_ipv6(const struct ipv6_map *m, uint32_t ipv4, struct cidr *ret);
/* Gets the automatic addresses of an IPv4 block. */
bool ipv6_map_subnet_to_ipv6(const struct ipv6_map *m, uint32_t subnet, uint32_t prefix_len,
                             struct cidr *ret);
/* Returns the IPv4 address of a task, gateway or VIP, or 0. */
uint32_t ipv6_map_to_ipv4(const struct ipv6_map *m, const struct cidr *address);

bool ipv6_map_same_statics(const struct ipv6_map *a, const struct ipv6_map *b);

#endif
