// SPDX-License-Identifier: Apache-2.0
#include "agent/core/job_thread.h"

#include <errno.h>
#include <stdatomic.h>

#include "proto/base/mem.h"

struct job_thread {
    const struct job_thread_ops *ops;
    void *ctx;
    uv_thread_t thread;
    uv_async_t wake;
    atomic_bool finished;
};

void job_thread_notify(struct job_thread *t) {
    (void) uv_async_send(&t->wake); /* cannot fail */
}

static void thread_main(void *arg) {
    struct job_thread *t = arg;
    t->ops->run(t->ctx);
    t->finished = true;
    job_thread_notify(t); /* the loop joins this thread before it closes the handle */
}

static void on_closed(uv_handle_t *h) {
    mem_free(h->data);
}

static void on_wake(uv_async_t *h) {
    struct job_thread *t = h->data;
    bool finished = t->finished; /* read first, so that PROGRESS sees the final state */
    if (t->ops->progress) t->ops->progress(t->ctx);
    if (!finished) return;
    (void) uv_thread_join(&t->thread);
    t->ops->done(t->ctx);
    uv_close((uv_handle_t *) h, on_closed);
}

int job_thread_start(uv_loop_t *loop, const struct job_thread_ops *ops, void *ctx,
                     struct job_thread **ret) {
    struct job_thread *t = mem_zalloc(sizeof *t);
    int r = t ? uv_async_init(loop, &t->wake, on_wake) : -ENOMEM;
    if (r < 0) {
        mem_free(t);
        return r;
    }
    t->ops = ops;
    t->ctx = ctx;
    t->wake.data = t;
    if (ret) *ret = t;
    r = uv_thread_create(&t->thread, thread_main, t);
    if (r < 0) uv_close((uv_handle_t *) &t->wake, on_closed);
    return r;
}
