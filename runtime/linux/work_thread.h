// SPDX-License-Identifier: Apache-2.0
/* A dedicated worker thread, for work that must not wait behind the thread pool.
 * Call it from the event loop. RUN runs on the worker, then AFTER on the loop, asynchronously. Start the next job
 * only once AFTER has been called. */
#ifndef ORLOP_RUNTIME_LINUX_WORK_THREAD_H
#define ORLOP_RUNTIME_LINUX_WORK_THREAD_H

#include <uv.h>

#include "proto/base/err.h"

struct work_thread;
typedef void (*work_thread_cb)(void *ctx);

must_use int work_thread_new(uv_loop_t *loop, work_thread_cb run, work_thread_cb after, void *ctx,
                             struct work_thread **ret);
void work_thread_run(struct work_thread *l);
void work_thread_close(struct work_thread *l); /* must be idle; NULL allowed */

#endif
