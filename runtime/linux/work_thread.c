// SPDX-License-Identifier: Apache-2.0
#include "runtime/linux/work_thread.h"

#include <errno.h>

#include "proto/base/mem.h"

struct work_thread {
    uv_thread_t thread;
    uv_sem_t due;
    uv_async_t done;
    work_thread_cb run, after;
    void *ctx;
    bool closing; /* synchronised by `due` */
};

static void thread_main(void *arg) {
    struct work_thread *l = arg;
    for (;;) {
        uv_sem_wait(&l->due);
        if (l->closing) return;
        l->run(l->ctx);
        (void) uv_async_send(&l->done);
    }
}

static void on_done(uv_async_t *h) {
    struct work_thread *l = container_of(h, struct work_thread, done);
    l->after(l->ctx);
}

static void on_closed(uv_handle_t *h) {
    struct work_thread *l = container_of((uv_async_t *) h, struct work_thread, done);
    uv_sem_destroy(&l->due);
    mem_free(l);
}

int work_thread_new(uv_loop_t *loop, work_thread_cb run, work_thread_cb after, void *ctx,
                    struct work_thread **ret) {
    struct work_thread *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    *l = (struct work_thread){.run = run, .after = after, .ctx = ctx};
    int r = uv_sem_init(&l->due, 0);
    if (r < 0) {
        mem_free(l);
        return r;
    }
    r = uv_async_init(loop, &l->done, on_done);
    if (r < 0) {
        uv_sem_destroy(&l->due);
        mem_free(l);
        return r;
    }
    r = uv_thread_create(&l->thread, thread_main, l);
    if (r < 0) {
        uv_close((uv_handle_t *) &l->done, on_closed);
        return r;
    }
    *ret = l;
    return 0;
}

void work_thread_run(struct work_thread *l) {
    uv_sem_post(&l->due);
}

void work_thread_close(struct work_thread *l) {
    if (!l) return;
    l->closing = true;
    uv_sem_post(&l->due);
    (void) uv_thread_join(&l->thread); /* the thread is idle, so this does not block */
    uv_close((uv_handle_t *) &l->done, on_closed);
}
