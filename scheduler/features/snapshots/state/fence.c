// SPDX-License-Identifier: Apache-2.0
#include "fence.h"

#include "proto/model/standby.h"
#include "scheduler/state/rules.h"

static bool may_still_run(const struct task *t) {
    return !rule_final(t) || (t->holds && t->status.state == ORLOP__TASK_STATE__ORPHANED);
}

/* Uses the task's own lease, because its node may not have received the newest policy. */
int64_t fence_timeout_ms(const struct task *t) {
    if (!t->node || !may_still_run(t)) return 0;

    const uint32_t extra_ms = t->def->def->lease_extra_ms;
    const bool node_enforces_leases = t->node->leased && t->node->inventory->standby;
    return extra_ms && node_enforces_leases ? standby_fence_ms(extra_ms) : FENCE_NONE;
}
