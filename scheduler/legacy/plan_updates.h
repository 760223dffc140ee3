// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_SCHEDULER_LEGACY_PLAN_UPDATES_H
#define ORLOP_SCHEDULER_LEGACY_PLAN_UPDATES_H

#include "scheduler/plan/rollout.h"

struct legacy_peers {
    uint64_t idx; /* restarted_idx of the newest release's services; 0: it has fewer than two */
    const struct service *failed; /* the one that failed first; NULL: none */
    bool undecided;               /* one of them is still replacing replicas */
    struct map dependencies;      /* the names in any depends_on of the app; the caller frees it */
};

struct legacy_planner {
    struct rollout_planner rollouts; /* work.rollouts points here */
    struct legacy_peers peers;
};

must_use int legacy_collect_peers(struct plan *p, const struct app *a, struct legacy_peers *ret);
int legacy_plan_acceptance(struct plan *p, const struct app *a);
bool legacy_plan_rejection(struct work *w);
bool legacy_update_completes(const struct work *w);

#endif
