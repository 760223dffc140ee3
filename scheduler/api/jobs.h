// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/jobs.h - JOB_RUN, JOB_LIST; and the same list for `why`.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_JOBS_H
#define ORLOP_SCHEDULER_API_JOBS_H

#include "describe.h"

/* In D's arena; NULL: no memory. */
Orlop__JobInfo *describe_job(struct describe *d, const struct service *job);
Orlop__JobRun *describe_run(struct describe *d, const struct service *run);

#endif
