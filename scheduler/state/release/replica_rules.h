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
    struct task *(*find_abandoned_older_task)(const struct task *newest);

    /* update.h */
    bool (*starts_first)(const struct task *old);

    /* canary.h */
    bool (*keeps_old_replica)(const struct task *t);
    bool (*slot_needs_old_version)(const struct service *svc, uint32_t slot);
};

const struct replica_rules *replica_rules_of(const struct service *svc);

#endif
