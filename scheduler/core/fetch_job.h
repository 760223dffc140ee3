// SPDX-License-Identifier: Apache-2.0
/* Runs one `orlop-fetch job` (proto/ipc/fetch_job_protocol.h), so that the scheduler neither waits for a server nor parses its
 * responses. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_FETCH_JOB_H
#define ORLOP_SCHEDULER_CORE_FETCH_JOB_H

#include "fetch_job.pb-c.h"
#include "sched.h"

struct fetch_job;

/* Called once, unless the job is cancelled. The job is already freed. RESULT is borrowed and untrusted; its `error` is
 * printable. */
typedef void fetch_job_done(void *ctx, Orlop__FetchJobResult *result);

must_use int fetch_job_start(struct sched *s, const Orlop__FetchJob *m, fetch_job_done *done,
                             void *ctx, struct fetch_job **ret, struct err *err);
/* Kills the helper and frees J, which may be NULL. */
void fetch_job_cancel(struct fetch_job *j);

#endif
