// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/release.h - the services that one `up` changed, which succeed or fail together.
 *
 * Role     when one of them fails, its followers return to their last good revision. A follower is a
 *          service that is safe to revert unasked: it keeps no state, no service depends on it, and
 *          its update_config does not choose another failure_action. A follower's update stays open
 *          while a peer can still fail, which keeps the ports and quota of its way back.
 * Thread   [any]. Pure.
 * Limits   only the newest release of an app is tracked, so one pass over its services is enough.
 */
#ifndef ORLOP_SCHEDULER_PLAN_RELEASE_H
#define ORLOP_SCHEDULER_PLAN_RELEASE_H

#include "plan.h"

struct release {
    uint64_t idx;                 /* restarted_idx of its services; 0: it has fewer than two */
    const struct service *failed; /* the one that failed first; NULL: none */
    bool undecided;               /* one of them is still replacing replicas */
    struct map dependencies;      /* the names in any depends_on of the app */
};

/* 0 or -ENOMEM. Call release_fini() in both cases. */
must_use int release_survey(struct plan *p, const struct app *a, struct release *ret);
void release_fini(struct release *r);

bool release_has_follower(const struct release *r, const struct service *svc);

#endif
