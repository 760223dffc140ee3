// SPDX-License-Identifier: Apache-2.0
/* Describes jobs and their runs, for JOB_LIST and `why`. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_JOBS_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_JOBS_H

#include "scheduler/api/describe.h"
#include "scheduler/core/method.h"

enum { JOBS_TENANT_RUNS = 8 }; /* started per second and app of a tenant */

/* In D's arena; NULL: out of memory. */
Orlop__JobInfo *describe_job(struct describe *d, const struct service *job);
Orlop__JobRun *describe_run(struct describe *d, const struct service *run);
/* Fills in OUT if SVC is a job, which is settled once its schedule has started. -ENOMEM. */
must_use int describe_schedule(struct describe *d, const struct service *svc,
                               Orlop__ServiceStatus *out);

method_handler api__job_list;

#endif
