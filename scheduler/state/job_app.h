// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/job_app.h - the next run of a job, as `orlop run` would ask for it.
 *
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_STATE_JOB_APP_H
#define ORLOP_SCHEDULER_STATE_JOB_APP_H

#include "state.h"

/* The one-off is the first service of RET->app. It lies in A, and borrows from the app's newest revision. FOR_S: the
 * moment that it is for; 0: none. -ENOMEM. */
must_use int job_app_make(const struct service *job, int64_t for_s, struct arena *a,
                          Orlop__AppRunRequest *ret);
/* 1: the definition of JOB has changed since RUN was made from it; 0: it has not; -ENOMEM. */
must_use int job_app_is_outdated(const struct service *job, const struct service *run);

#endif
