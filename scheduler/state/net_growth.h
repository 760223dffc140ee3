// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/net_growth.h - a network of the pool takes in the subnets beside it.
 *
 * Role     its prefix gets shorter; its gateway and all addresses stay. The planner says when (plan/grow.h), apply asks again
 *          whether it may. Agents give running containers the wider route (agent/network/relink.h).
 * Thread   [loop].
 * Limits   up to NET_LARGEST_PREFIX, and as far as no other network is in the way. None ever gets smaller.
 */
#ifndef ORLOP_SCHEDULER_STATE_NET_GROWTH_H
#define ORLOP_SCHEDULER_STATE_NET_GROWTH_H

#include "state.h"

/* May N have PREFIX_LEN now? -ENOTSUP: it is none that grows so; -EBUSY, and what stands against it. */
must_use int net_may_grow(const struct state *s, const struct network *n, uint32_t prefix_len,
                          struct err *why);
must_use int apply__network_grow(struct state *s, const Orlop__EntryNetworkGrow *e,
                                 struct err *why);

#endif
