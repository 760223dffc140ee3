// SPDX-License-Identifier: Apache-2.0
#include "timer.h"

#include "mem.h"

static void free_handle(uv_handle_t *handle) {
    mem_free(handle);
}

static void expire(uv_timer_t *handle) {
    struct timer *t = handle->data;
    if (!t->repeats) timer_stop(t);
    t->fn(t->ctx);
}

void timer_repeat(struct timer *t, uv_loop_t *loop, int64_t delay_ms, int64_t interval_ms,
                  timer_fn *fn, void *ctx) {
    if (!t->handle) {
        t->handle = mem_zalloc(sizeof *t->handle);
        ensure(t->handle && uv_timer_init(loop, t->handle) == 0);
        t->handle->data = t;
        if (t->background) uv_unref((uv_handle_t *) t->handle);
    }
    t->fn = fn;
    t->ctx = ctx;
    t->repeats = interval_ms > 0;
    ensure(uv_timer_start(t->handle, expire, delay_ms > 0 ? (uint64_t) delay_ms : 0,
                          t->repeats ? (uint64_t) interval_ms : 0) == 0);
}

void timer_start(struct timer *t, uv_loop_t *loop, int64_t delay_ms, timer_fn *fn, void *ctx) {
    timer_repeat(t, loop, delay_ms, 0, fn, ctx);
}

void timer_stop(struct timer *t) {
    if (t->handle) uv_close((uv_handle_t *) steal_ptr(&t->handle), free_handle);
}
