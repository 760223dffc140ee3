// SPDX-License-Identifier: Apache-2.0
/* Builds the `orlop run` request for a job's next run. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOB_APP_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOB_APP_H

#include "scheduler/state/state.h"

/* The one-off is the first service of RET->app, which is allocated in A and borrows from the app's newest revision.
 * FOR_S is the scheduled time, or 0. -ENOMEM. */
must_use int job_app_make_run_request(const struct service *job, int64_t for_s, struct arena *a,
                                      Orlop__AppRunRequest *ret, struct err *why);
/* 1: the definition of JOB has changed since RUN was made from it; 0: it has not; -ENOMEM. */
must_use int job_app_run_is_outdated(const struct service *job, const struct service *run);

#endif
