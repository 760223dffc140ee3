// SPDX-License-Identifier: Apache-2.0
/* A candidate takes nothing away from the accepted release. If a deployment starts an update or a migration, its
 * revision is staged: it keeps the services, routes and replicas that the deployment removes, and spec.requested has
 * the manifest without them. That becomes the next revision on acceptance, and a rejection discards it. Pure. */
#ifndef ORLOP_SCHEDULER_LEGACY_STAGED_H
#define ORLOP_SCHEDULER_LEGACY_STAGED_H

#include "scheduler/state/release/legacy.h"
#include "scheduler/state/state.h"

/* Whether R is a deployment to A (may be NULL) that can be staged. */
bool staged_may_defer_removals(const struct app *a, const Orlop__AppApplyRequest *r);
/* 1: RET is REQUESTED with what A keeps, shallow and not validated. 0: A keeps nothing. -ENOMEM. */
must_use int staged_manifest(const struct app *a, const struct spec *requested,
                             const Orlop__AppApplyRequest *r, struct arena *arena, Orlop__App *ret);
/* Whether R repeats a rejected definition without another attempt, so that REQUESTED cannot be accepted. */
bool staged_stays_rejected(const struct app *a, const struct spec *requested,
                           const Orlop__AppApplyRequest *r);
/* Whether R is a partial restore after which the staged release of A (may be NULL) continues. Restoring a candidate or its
 * files withdraws the release instead, because the restored service may need what the release removes. */
bool staged_survives_restore(const struct app *a, const Orlop__AppApplyRequest *r);
/* Whether SVC is kept only until the staged release is accepted. */
bool staged_will_remove_service(const struct service *svc);
void staged_discard(struct spec *p);

#endif
