// SPDX-License-Identifier: Apache-2.0
/* A release is the set of services that one `up` changed; they succeed or fail together. Pure.
 * When one fails, the followers return to their last good revision. A follower is safe to revert automatically: it
 * is stateless, no service depends on it, and it sets no other failure_action. Its update stays open while a peer
 * can still fail, which reserves the ports and quota for a rollback. Only an app's newest release is tracked. */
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
must_use int release_collect_status(struct plan *p, const struct app *a, struct release *ret);
void release_fini(struct release *r);

bool release_rolls_back_with_peers(const struct release *r, const struct service *svc);

#endif
