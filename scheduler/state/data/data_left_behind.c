// SPDX-License-Identifier: Apache-2.0
#include "data_left_behind.h"

#include <errno.h>

#include "data_inventory.h"
#include "data_policy.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

const struct task *data_replica_waits_for(const struct service *svc, uint32_t slot) {
    const struct task *newest = state_newest(svc, slot);
    const bool should_run = newest && rule_wants(svc, slot) && !rule_over(newest);
    if (!should_run || map_len(&svc->app->state->nodes) < 2) return NULL;

    const struct task *holder = data_pinned_only_by_anonymous_volumes(svc, slot);
    return holder && data_can_be_left_behind(holder) ? holder : NULL;
}

void data__leave_behind(struct task *t) {
    t->superseded = t->forget = true;
}

/* A superseded task counts whatever it has reported, because it may have written since. Its node may be back already. */
static bool has_cache_on_lost_node(const struct task *t) {
    if (!t->node || t->forget || rule_lives(t) || !data_policy_is_cache(t)) return false;
    if (t->superseded) return data_node_can_save(t->node);
    return data_in_anonymous_volumes(t) && data_can_be_left_behind(t);
}

/* The agent would give T the volumes of its last predecessor on the node, even if a snapshot still needs them. */
static bool would_inherit_left_behind(const struct task *t) {
    const struct task *old = t->older;
    while (old && old->node != t->node) old = old->older;
    return old && data_is_left_behind(old);
}

/* The decision waits for the assignment, because a replica that finds no other node gets its volumes back. */
int data__on_task_assigned(struct task *t) {
    if (!t->older || !state_version_at_least(t->service, RULES_CACHES)) return 0;

    if (would_inherit_left_behind(t)) {
        Orlop__TaskOrders *orders = task__mutable_orders(t);
        if (!orders) return -ENOMEM;
        orders->new_volumes = true;
    }

    if (!swaps_has_anonymous(t)) return 0;
    int n = 0;
    for (struct task *old = t->older; old; old = old->older) {
        if (old->node == t->node || !has_cache_on_lost_node(old)) continue;
        data__leave_behind(old);
        n++;
    }
    return n;
}
