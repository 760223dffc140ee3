// SPDX-License-Identifier: Apache-2.0
#include "runtime/linux/work_thread.h"

#include <errno.h>

#include "proto/base/mem.h"

struct lane {
    uv_thread_t thread;
    uv_sem_t due;
    uv_async_t done;
    lane_cb run, after;
    void *ctx;
    bool closing; /* read behind `due` */
};

static void work(void *arg) {
    struct lane *l = arg;
    for (;;) {
        uv_sem_wait(&l->due);
        if (l->closing) return;
        l->run(l->ctx);
        (void) uv_async_send(&l->done);
    }
}

static void on_done(uv_async_t *h) {
    struct lane *l = container_of(h, struct lane, done);
    l->after(l->ctx);
}

static void on_closed(uv_handle_t *h) {
    struct lane *l = container_of((uv_async_t *) h, struct lane, done);
    uv_sem_destroy(&l->due);
    mem_free(l);
}

int lane_new(uv_loop_t *loop, lane_cb run, lane_cb after, void *ctx, struct lane **ret) {
    struct lane *l = mem_zalloc(sizeof *l);
    if (!l) return -ENOMEM;
    *l = (struct lane){.run = run, .after = after, .ctx = ctx};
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
    r = uv_thread_create(&l->thread, work, l);
    if (r < 0) {
        uv_close((uv_handle_t *) &l->done, on_closed);
        return r;
    }
    *ret = l;
    return 0;
}

void lane_go(struct lane *l) {
    uv_sem_post(&l->due);
}

void lane_close(struct lane *l) {
    if (!l) return;
    l->closing = true;
    uv_sem_post(&l->due);
    (void) uv_thread_join(&l->thread); /* it has no job: at once */
    uv_close((uv_handle_t *) &l->done, on_closed);
}
