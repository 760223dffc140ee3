// SPDX-License-Identifier: Apache-2.0
/* A release that removes a working service or route, as a rename does, relies on the services that it adds. They are
 * candidates until their replicas are stable: acceptance.spec is the revision before them. They have no older
 * definition to fall back to, so a failure reverts the whole release. Pure. */
#ifndef ORLOP_SCHEDULER_LEGACY_ADDED_H
#define ORLOP_SCHEDULER_LEGACY_ADDED_H

#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/update.h"

/* Whether the deployment that replaces BEFORE with AFTER adds DEF as a candidate. */
bool added_service_needs_probation(const struct app *a, const struct spec *before,
                                   const struct spec *after, const struct spec_service *def);
/* Scheduled jobs wait for a candidate, unless a stateless service has already been accepted with the release's code. */
bool added_service_delays_jobs(const struct service *svc);
/* Whether SVC is a candidate that has data, and holds no route, port or address that a revert must return. */
bool added_service_survives_revert(const struct service *svc);

/* The verdict on a candidate: DONE, ROLLING_BACK with ret->reason, or ROLLING with ret->wake_ms. WAITS: its
 * dependencies are not ready. */
Orlop__UpdatePhase added_service_rollout_phase(const struct service *svc, int64_t now_ms,
                                               bool waits, struct update_count *ret);

#endif
