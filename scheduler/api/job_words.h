// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/job_words.h - a job's schedule, as people are told of it; pure.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_JOB_WORDS_H
#define ORLOP_SCHEDULER_API_JOB_WORDS_H

#include "api.pb-c.h"
#include "scheduler/state/jobs.h"

/* When JOB runs next, and that in its zone; 0 and "": it is stopped, or its schedule has not begun. */
int64_t job_words_next(const struct service *job, char ret[static ZONE_TEXT_MAX]);
/* What OUT says of SVC, if that is a job: it is settled once its schedule has begun. False: no memory. */
bool job_words_status(struct arena *a, const struct service *svc, Orlop__ServiceStatus *out);

#endif
