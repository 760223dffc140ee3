// SPDX-License-Identifier: Apache-2.0
/* Autoscaling state, shared by the planner (plan/autoscaler.h) and apply (apply/apply_scale.c). The replica count belongs to
 * the service, so scaling creates no revision, and `up` or a rollback does not undo it. Event loop only; pure except
 * for scale_load_from_snapshot(). */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_SCALE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_SCALE_H

#include "scheduler/state/state.h"

/* SVC's newest definition; NULL if it is not autoscaled or is being removed. */
const Orlop__Service *scale_def_if_autoscaled(const struct service *svc);
/* Checks that the autoscaled SVC may scale to TO replicas now. */
must_use int scale_may_step(const struct service *svc, uint32_t to, struct err *why);

must_use int scale_save_to_snapshot(struct arena *a, const struct service *svc,
                                    Orlop__SnapshotService *out);
must_use int scale_load_from_snapshot(struct service *svc, const Orlop__SnapshotScale *m);

#endif
