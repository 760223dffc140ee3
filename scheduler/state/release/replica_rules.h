// SPDX-License-Identifier: Apache-2.0
/* The rules for replacing replicas, for callers that also handle apps with an old state version (legacy.h). Each member
 * is documented with its function in the header named here. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_REPLICA_RULES_H
#define ORLOP_SCHEDULER_STATE_RELEASE_REPLICA_RULES_H

#include "update.h"

struct replica_rules {
    /* rules_update.h */
    int (*may_create)(const struct state *s, const struct service *svc, uint32_t slot,
                      const char *replaces, struct budget_cache *l, struct err *why);
    int (*may_drain)(const struct state *s, const struct task *t, bool alone,
                     struct budget_cache *l, struct err *why);
    int (*may_stop)(const struct state *s, const struct task *t, struct err *why);
    bool (*must_stop_before_successor)(const struct task *t);
    bool (*allows_start_first)(const struct task *old);
    bool (*move_cancelled)(const struct task *t);
    struct task *(*find_abandoned_older_task)(const struct task *newest);
    bool (*is_kept_by_paused_update)(const struct task *t);
    int64_t (*backoff_ms)(const struct task *t);

    /* update.h */
    bool (*can_overlap)(const struct task *old, struct err *why);
    bool (*starts_first)(const struct task *old);
    bool (*is_stable)(const struct task *t, int64_t now_ms, int64_t *wake_ms);
    bool (*has_served)(const struct service *svc, const struct spec *old);
    uint64_t (*budget)(const struct state *s, const struct service *svc, int64_t now_ms,
                       const struct task *but);
    Orlop__UpdatePhase (*next_phase)(const struct service *svc, const struct update_count *c);

    /* canary.h */
    bool (*keeps_old_replica)(const struct task *t);
    bool (*lost_old_replica)(const struct task *t);
    bool (*slot_needs_old_version)(const struct service *svc, uint32_t slot);
};

const struct replica_rules *replica_rules_of(const struct service *svc);

#endif
