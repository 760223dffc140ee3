// SPDX-License-Identifier: Apache-2.0
/* Grows a pool-allocated network into adjacent free subnets, up to NET_LARGEST_PREFIX. Its gateway and addresses
 * stay, and it never shrinks. The planner decides when (plan/grow.h), apply checks again, and agents widen the IP
 * routes of running containers (agent/network/relink.h). Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_NET_GROWTH_H
#define ORLOP_SCHEDULER_STATE_NET_GROWTH_H

#include "scheduler/state/state.h"

/* Checks that N can grow to PREFIX_LEN. -ENOTSUP: not for this network or size; -EBUSY: WHY names the obstacle. */
must_use int net_may_grow(const struct state *s, const struct network *n, uint32_t prefix_len,
                          struct err *why);
must_use int apply__network_grow(struct state *s, const Orlop__EntryNetworkGrow *e,
                                 struct err *why);

/* The same for the planner, which also keeps the network as the accepted release needs it. */
must_use int net_should_grow(const struct state *s, const struct network *n, uint32_t prefix_len,
                             struct err *why);

#endif
