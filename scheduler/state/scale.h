// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/scale.h - services that scale by themselves.
 *
 * Role     how many replicas such a service has is of the service, not of a revision: so a step makes none, and neither
 *          `up` nor a rollback undoes it. Here is what planner (plan/scaling.h) and apply (apply_scale.c) share.
 * Thread   [loop]. Pure but for scale_get.
 */
#ifndef ORLOP_SCHEDULER_STATE_SCALE_H
#define ORLOP_SCHEDULER_STATE_SCALE_H

#include "state.h"

/* Its newest definition; NULL: SVC does not scale by itself, or is being removed. */
const Orlop__Service *scale_def(const struct service *svc);
/* May SVC, which does, have TO replicas now? */
must_use int scale_may_step(const struct service *svc, uint32_t to, struct err *why);

must_use int scale_put(struct arena *a, const struct service *svc, Orlop__SnapshotService *out);
must_use int scale_get(struct service *svc, const Orlop__SnapshotScale *m);

#endif
