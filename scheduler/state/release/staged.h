// SPDX-License-Identifier: Apache-2.0
/* A candidate takes nothing away from the accepted release. If a deployment starts an update or a migration, its
 * revision is staged: it keeps the services, routes and replicas that the deployment removes, and spec.requested has
 * the manifest without them. That becomes the next revision on acceptance, and a rejection discards it. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_STAGED_H
#define ORLOP_SCHEDULER_STATE_RELEASE_STAGED_H

#include "scheduler/state/state.h"

/* Whether R is a deployment to A (may be NULL) that can be staged. */
bool staged_may_defer_removals(const struct app *a, const Orlop__AppApplyRequest *r);
/* 1: RET is REQUESTED with what A keeps, shallow and not validated. 0: A keeps nothing. -ENOMEM. */
must_use int staged_manifest(const struct app *a, const struct spec *requested,
                             const Orlop__AppApplyRequest *r, struct arena *arena, Orlop__App *ret);
/* Whether R repeats a rejected definition without another attempt, so that REQUESTED cannot be accepted. */
bool staged_stays_rejected(const struct app *a, const struct spec *requested,
                           const Orlop__AppApplyRequest *r);
/* Whether the requested manifest of A waits for nothing any more. */
bool staged_is_ready_to_accept(const struct app *a);
/* Why the requested manifest was refused when it was due, or NULL. One service of the app reports that. The removals
 * stay pending, and the next deployment retries them. */
const char *staged_failure(const struct service *svc);
/* Whether R is a partial restore after which the staged release of A (may be NULL) continues. Restoring a candidate or its
 * files withdraws the release instead, because the restored service may need what the release removes. */
bool staged_survives_restore(const struct app *a, const Orlop__AppApplyRequest *r);
/* Whether SVC is kept only until the staged release is accepted. */
bool staged_will_remove_service(const struct service *svc);
/* Whether a user has stopped SVC or scaled it to 0 during its staged update. The update continues after a start. */
bool staged_is_stopped(const struct service *svc);
/* -EBUSY if A (may be NULL) has pending removals. For requests whose new revision would discard them. */
must_use int staged_check_none(const struct app *a, struct err *why);
void staged_discard(struct spec *p);

/* The definition for T's node. It has the routes that T gets on acceptance, so that the node checks their ports. */
const Orlop__Service *staged_task_definition(const struct task *t);
/* Whether T has PORT only for a route that its release removes, so that it need not listen there. */
bool staged_drops_port(const struct task *t, uint32_t port);

#endif
