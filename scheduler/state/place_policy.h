// SPDX-License-Identifier: Apache-2.0
/* The cluster's placement policy (`orlop node placement`): spread or pack, and overcommit limits. Changing it moves
 * no running task, even from a node that is now over its limit. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_PLACE_POLICY_H
#define ORLOP_SCHEDULER_STATE_PLACE_POLICY_H

#include "state.h"

#define PLACE_POLICY_DEFAULT ((struct placing){.cpu_percent = 100, .memory_percent = 100})

/* PERCENT of a node's reported capacity, which is untrusted and could overflow. */
static inline uint64_t place_policy_share(uint64_t has, uint32_t percent) {
    return percent == 100 || has > UINT64_MAX / LIMIT_OVERCOMMIT_PERCENT ? has
                                                                         : has * percent / 100;
}

/* N's reservable capacity. */
static inline uint64_t place_policy_cpu_millis(const struct node *n) {
    return place_policy_share(n->inventory->cpu_millis, n->state->placing.cpu_percent);
}
static inline uint64_t place_policy_memory_bytes(const struct node *n) {
    return place_policy_share(n->inventory->memory_bytes, n->state->placing.memory_percent);
}

void place_policy_to_message(const struct placing *p, Orlop__Placing *ret);
/* Merges M (may be NULL) into P. On -EINVAL, P is unchanged. */
must_use int place_policy_update_from_message(struct placing *p, const Orlop__Placing *m,
                                              struct err *why);
must_use int apply__node_placement(struct state *s, const Orlop__NodePlacementRequest *r,
                                   struct err *why);

#endif
