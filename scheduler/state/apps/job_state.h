// SPDX-License-Identifier: Apache-2.0
/* Recognizes jobs (services with a schedule) and their runs (numbered one-offs), and serializes
 * `struct job`. scheduler/features/jobs starts and stops the runs. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_JOB_STATE_H
#define ORLOP_SCHEDULER_STATE_JOB_STATE_H

#include "proto/model/schedule.h"
#include "scheduler/state/state.h"

/* NULL if SVC has no schedule or is being removed. RET (may be NULL) gets it parsed, valid until the next apply. */
const Orlop__Schedule *jobs_schedule(const struct service *svc, struct schedule *ret);
/* NULL unless SVC is a job run. */
const Orlop__OneOff *jobs_run_of(const struct service *svc);
/* The service name shown to users: for a run, that of its job. */
const char *jobs_service_name(const struct service *svc);

must_use int jobs_save_to_snapshot(struct arena *a, const struct service *svc,
                                   Orlop__SnapshotService *out);
must_use int jobs_load_from_snapshot(struct service *svc, const Orlop__SnapshotJob *m,
                                     struct err *err);

#endif
