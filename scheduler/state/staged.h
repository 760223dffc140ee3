// SPDX-License-Identifier: Apache-2.0
/* A candidate takes nothing away from the accepted release. If a deployment starts an update or a migration, its
 * revision is staged: it keeps the services, routes and replicas that the deployment removes, and spec.requested has
 * the manifest without them. That becomes the next revision on acceptance, and a rejection discards it. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_STAGED_H
#define ORLOP_SCHEDULER_STATE_STAGED_H

#include "state.h"

/* Whether R is a deployment to A (may be NULL) that can be staged. */
bool staged_applies(const struct app *a, const Orlop__AppApplyRequest *r);
/* 1: RET is REQUESTED with what A keeps, shallow and not validated. 0: A keeps nothing. -ENOMEM. */
must_use int staged_manifest(const struct app *a, const struct spec *requested,
                             const Orlop__AppApplyRequest *r, struct arena *arena, Orlop__App *ret);
/* Whether R repeats a rejected definition without another attempt, so that REQUESTED cannot be accepted. */
bool staged_stays_rejected(const struct app *a, const struct spec *requested,
                           const Orlop__AppApplyRequest *r);
/* Whether the requested manifest of A waits for nothing any more. */
bool staged_is_due(const struct app *a);
void staged_discard(struct spec *p);

/* The definition for T's node. It has the routes that T gets on acceptance, so that the node checks their ports. */
const Orlop__Service *staged_task_definition(const struct task *t);
/* Whether T has PORT only for a route that its release removes, so that it need not listen there. */
bool staged_drops_port(const struct task *t, uint32_t port);

#endif
