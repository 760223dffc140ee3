// SPDX-License-Identifier: Apache-2.0
/* Checks the address pools, and the networks' subnets against the host's own addresses and IP routes. */
#ifndef ORLOP_RUNTIME_NET_SUBNET_CHECK_H
#define ORLOP_RUNTIME_NET_SUBNET_CHECK_H

#include "netlink.h"
#include "state.h"

must_use int subnet_check_pools(const struct net_config *cfg, struct err *err);
/* Returns -EADDRINUSE if the host uses a subnet of N, a network in S. */
must_use int subnet_check_free(struct netlink *rt, const struct net_config *cfg,
                               const struct net__state *s, const struct net__network *n,
                               struct err *err);
/* Marks such networks as NET__TAKEN, unless they exist already: devices_ensure reports later conflicts. The networks
 * of INTACT, which may be NULL, are known to exist. */
must_use int subnet_mark_host_conflicts(struct netlink *rt, const struct net_config *cfg,
                                        const struct net__state *intact, struct net__state *s,
                                        struct err *err);

#endif
