// SPDX-License-Identifier: Apache-2.0
/* A dedicated thread for one job that may block indefinitely (on a client, a registry or another node) and therefore
 * must not occupy the pool. RUN runs on that thread, everything else on the event loop. */
#ifndef ORLOP_AGENT_CORE_JOB_THREAD_H
#define ORLOP_AGENT_CORE_JOB_THREAD_H

#include <uv.h>

#include "proto/base/err.h"

struct job_thread;

struct job_thread_ops {
    void (*run)(void *ctx);
    void (*progress)(void *ctx); /* optional; after job_thread_notify, and once before DONE */
    void (*done)(void *ctx);     /* the thread has exited and frees itself; may free CTX */
};

/* Sets *RET, unless RET is NULL, before RUN starts. No callback runs after a failure. */
must_use int job_thread_start(uv_loop_t *loop, const struct job_thread_ops *ops, void *ctx,
                              struct job_thread **ret);
/* From any thread, until DONE. Notifications may be coalesced. */
void job_thread_notify(struct job_thread *t);

#endif
