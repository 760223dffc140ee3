// SPDX-License-Identifier: Apache-2.0
/* Formats a job's schedule for status output. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_JOB_STATUS_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_JOB_STATUS_H

#include "api.pb-c.h"
#include "scheduler/features/jobs/state/jobs.h"

/* Returns JOB's next run time, and formats it in the job's time zone. 0 and "": stopped, or not started yet. */
int64_t job_status_next(const struct service *job, char ret[static ZONE_TEXT_MAX]);
/* Fills in OUT if SVC is a job, which is settled once its schedule has started. False: out of memory. */
bool job_status_fill(struct arena *a, const struct service *svc, Orlop__ServiceStatus *out);

#endif
