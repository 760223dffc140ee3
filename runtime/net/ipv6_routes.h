// SPDX-License-Identifier: Apache-2.0
/* The host's IPv6 addresses, neighbours and IP routes for dual-stack networks. Use from the thread that owns RT.
 * Next hops are link-local addresses made of a node number, with permanent neighbour entries. */
#ifndef ORLOP_RUNTIME_NET_IPV6_ROUTES_H
#define ORLOP_RUNTIME_NET_IPV6_ROUTES_H

#include "netlink.h"
#include "state.h"

enum { IPV6_ROUTE_PROTOCOL = 81 };

/* Makes the routes of IPV6_ROUTE_PROTOCOL match WANT: the counterparts of those in iproute.h, overlay.h and reinject.h.
 * ENCRYPTED_MTU applies to peers with WireGuard. */
must_use int ipv6_routes_ensure(struct netlink *rt, const struct net__state *want,
                                uint32_t encrypted_mtu, struct err *err);

/* These return -EEXIST if the address or route is there. */
must_use int ipv6_add_address(struct netlink *rt, uint32_t link, const struct cidr *address);
must_use int ipv6_add_task_route(struct netlink *rt, uint32_t link, const struct cidr *address);
/* Adds or deletes the next hop for node NUMBER. */
must_use int ipv6_change_next_hop_neighbour(struct netlink *rt, bool add, uint32_t link,
                                            uint32_t number, const uint8_t mac[static 6]);

/* Returns -EADDRINUSE if the host has an address or route inside SUBNET. A wider route is no conflict: a subnet is often
 * a part of the host's own /64. */
must_use int ipv6_check_subnet_unused(struct netlink *rt, const struct cidr *subnet,
                                      struct err *err);

#endif
