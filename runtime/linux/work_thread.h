// SPDX-License-Identifier: Apache-2.0
/* A dedicated worker thread, for work that must not wait behind the thread pool.
 * Call it from the event loop. RUN runs on the worker, then AFTER on the loop, asynchronously. Start the next job
 * only once AFTER has been called. */
#ifndef ORLOP_RUNTIME_LINUX_WORK_THREAD_H
#define ORLOP_RUNTIME_LINUX_WORK_THREAD_H

#include <uv.h>

#include "proto/base/err.h"

struct lane;
typedef void (*lane_cb)(void *ctx);

must_use int lane_new(uv_loop_t *loop, lane_cb run, lane_cb after, void *ctx, struct lane **ret);
void lane_go(struct lane *l);
void lane_close(struct lane *l); /* must be idle; NULL allowed */

#endif
