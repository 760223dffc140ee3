// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/placing.h - how the cluster uses its nodes: spread or packed, and how much of each may be reserved.
 *
 * Role     `orlop node placement`. What runs stays where it is, also on a node that has more than it may from then on.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_PLACING_H
#define ORLOP_SCHEDULER_STATE_PLACING_H

#include "state.h"

#define PLACING_DEFAULT ((struct placing){.cpu_percent = 100, .memory_percent = 100})

/* PERCENT of what a node has. It may say that it has anything. */
static inline uint64_t placing_share(uint64_t has, uint32_t percent) {
    return percent == 100 || has > UINT64_MAX / LIMIT_OVERCOMMIT_PERCENT ? has
                                                                         : has * percent / 100;
}

/* What reservations on N may add up to. */
static inline uint64_t placing_cpu_millis(const struct node *n) {
    return placing_share(n->inventory->cpu_millis, n->state->placing.cpu_percent);
}
static inline uint64_t placing_memory_bytes(const struct node *n) {
    return placing_share(n->inventory->memory_bytes, n->state->placing.memory_percent);
}

void placing_put(const struct placing *p, Orlop__Placing *ret);
/* What M (may be NULL) says goes into P. -EINVAL with a sentence: P is as it was. */
must_use int placing_take(struct placing *p, const Orlop__Placing *m, struct err *why);
must_use int apply__node_placement(struct state *s, const Orlop__NodePlacementRequest *r,
                                   struct err *why);
/* -ENOTSUP while a scheduler would not know what WHAT means. */
must_use int placing_is_known(const struct state *s, const char *what, struct err *why);
/* The same of priority, prefer and avoid in A. */
must_use int placing_admits(const struct state *s, const Orlop__App *a, struct err *why);

#endif
