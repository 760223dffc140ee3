// SPDX-License-Identifier: Apache-2.0
/* The threads behind work_queue.h, which limits how many jobs run at once. A job gets the thread that became idle last, or a
 * new one. libuv's pool starts all its threads at once and uses them in turn, so each keeps a stack and a malloc cache.
 * Threads never exit, because a child with a parent-death signal would die with the thread that started it. */
#ifndef ORLOP_AGENT_CORE_JOB_POOL_H
#define ORLOP_AGENT_CORE_JOB_POOL_H

#include <uv.h>

#include "proto/base/list.h"

struct pool_job;
typedef void pool_job_fn(struct pool_job *j);

struct pool_job {
    pool_job_fn *run, *done;
    struct list link;
    uv_async_t finished;
};

/* Call on LOOP, which stays alive until DONE. RUN runs on a thread; DONE runs on LOOP, and may free J. If no further thread can be
 * created, the job waits for a busy one. */
void job_pool_submit(uv_loop_t *loop, struct pool_job *j, pool_job_fn *run, pool_job_fn *done);

#endif
