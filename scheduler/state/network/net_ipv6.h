// SPDX-License-Identifier: Apache-2.0
/* The IPv6 side of a dual-stack network (proto/model/ipv6.h). Automatic addresses need no state. A static address is
 * held together with its task's IPv4 address. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_NET_IPV6_H
#define ORLOP_SCHEDULER_STATE_NETWORK_NET_IPV6_H

#include "proto/base/vec.h"
#include "proto/model/ipv6_map.h"
#include "scheduler/state/state.h"

struct net_ipv6 {
    Orlop__Ipv6Config *config; /* with its subnet and gateway filled in */
    struct ipv6_network parsed;
    struct cidr *aux; /* config->aux_addresses, sorted */
    VEC(struct ipv6_static) statics;
    struct arena arena;
};

/* Sets N->ipv6 unless CONFIG is NULL. N has its ID. -EINVAL, -ENOMEM. */
must_use int net_ipv6_init(struct network *n, const Orlop__Ipv6Config *config);
void net_ipv6_free(struct net_ipv6 *v6);
bool net_ipv6_is_compatible(const struct network *n, const Orlop__Ipv6Config *config);

/* False if the automatic address of IPV4 is the gateway, an aux address, or held as a static address. */
bool net_ipv6_automatic_is_free(const struct network *n, uint32_t ipv4);
/* Returns the IPv4 address whose automatic address is TEXT, or 0. */
uint32_t net_ipv6_automatic_to_ipv4(const struct network *n, const char *text);

/* Checks the IPv6 address that a task would get with IPV4: static if USE has an ipv6_address, or automatic. */
must_use int net_ipv6_check_free(const struct network *n, uint32_t ipv4,
                                 const Orlop__ServiceNetwork *use, struct err *why);
must_use int net_ipv6_reserve_static(struct state *s, struct network *n, uint32_t ipv4,
                                     const Orlop__ServiceNetwork *use);
void net_ipv6_release(struct state *s, struct network *n, uint32_t ipv4);
/* Whether the holder of IPV4 already has the address that USE requests. */
bool net_ipv6_matches_static_setting(const struct network *n, uint32_t ipv4,
                                     const Orlop__ServiceNetwork *use);

/* These allocate in A, and return NULL or -ENOMEM if it is full. The first returns "" without IPv6. */
const char *net_ipv6_task_address(const struct state *s, const struct task *t, size_t i,
                                  struct arena *a);
/* Like task_addresses_to_messages, with `address6`. */
Orlop__TaskAddress **net_ipv6_task_addresses(const struct state *s, const struct task *t,
                                             struct arena *a);
must_use int net_ipv6_fill_view(const struct network *n, struct arena *a, Orlop__ViewNetwork *out);

#endif
