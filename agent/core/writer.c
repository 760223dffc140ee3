// SPDX-License-Identifier: Apache-2.0
#include "agent/core/writer.h"

#include <errno.h>

#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "runtime/linux/work_thread.h"

struct waiter {
    struct list node;
    writer_cb cb;
    void *ctx;
};

struct writer {
    uv_loop_t *loop;
    struct astore *store;
    struct work_thread *lane;
    struct timer retry;
    struct astore_write write;
    struct list due, in_flight; /* waiters */
    bool busy, failing;
    writer_fatal_cb fatal;
    void *ctx;
};

static void begin(struct writer *w);

static void run(void *ctx) {
    struct writer *w = ctx;
    astore_write_run(&w->write);
}

static void move_all(struct list *from, struct list *to) {
    while (!list_empty(from)) {
        struct list *n = from->next;
        list_del(n);
        list_add_tail(to, n);
    }
}

static void answer(struct list *done) {
    while (!list_empty(done)) {
        struct waiter *x = list_entry(done->next, struct waiter, node);
        list_del(&x->node);
        if (x->cb) x->cb(x->ctx);
        mem_free(x);
    }
}

static void on_retry(void *ctx) {
    begin(ctx);
}

static void failed(struct writer *w) {
    if (!w->failing)
        log_error("store.write", "err=\"%s\" next=\"retry every second\"", w->write.err.text);
    w->failing = true;
    struct list later;
    list_init(&later);
    move_all(&w->due, &later);
    move_all(&w->in_flight, &w->due);
    move_all(&later, &w->due);
    timer_start(&w->retry, w->loop, WRITER_RETRY_MS, on_retry, w);
}

static void after(void *ctx) {
    struct writer *w = ctx;
    int result = w->write.status;
    struct err err = {0};
    int r = astore_write_done(&w->write, &err);
    w->busy = false;
    if (r < 0) {
        w->fatal(w->ctx, &err);
        return;
    }
    if (result < 0) {
        failed(w);
        return;
    }
    w->failing = false;
    struct list done;
    list_init(&done);
    move_all(&w->in_flight, &done);
    begin(w);
    answer(&done);
}

static void begin(struct writer *w) {
    if (w->busy || !astore_has_staged(w->store) || timer_active(&w->retry)) return;
    w->busy = true;
    move_all(&w->due, &w->in_flight);
    astore_write_begin(w->store, &w->write);
    work_thread_run(w->lane);
}

int writer_kick(struct writer *w, writer_cb cb, void *ctx) {
    struct waiter *x = mem_zalloc(sizeof *x);
    if (!x) return -ENOMEM;
    x->cb = cb;
    x->ctx = ctx;
    list_add_tail(&w->due, &x->node);
    begin(w);
    return 0;
}

bool writer_idle(const struct writer *w) {
    return !w->busy && !astore_has_staged(w->store);
}

int writer_new(uv_loop_t *loop, struct astore *s, writer_fatal_cb fatal, void *ctx,
               struct writer **ret) {
    struct writer *w = mem_zalloc(sizeof *w);
    if (!w) return -ENOMEM;
    int r = work_thread_new(loop, run, after, w, &w->lane);
    if (r < 0) {
        mem_free(w);
        return r;
    }
    w->loop = loop;
    w->store = s;
    w->fatal = fatal;
    w->ctx = ctx;
    list_init(&w->due);
    list_init(&w->in_flight);
    *ret = w;
    return 0;
}

static void drop(struct list *l) {
    while (!list_empty(l)) {
        struct waiter *x = list_entry(l->next, struct waiter, node);
        list_del(&x->node);
        mem_free(x);
    }
}

void writer_close(struct writer *w) {
    if (!w) return;
    ensure(!w->busy);
    work_thread_close(w->lane);
    timer_stop(&w->retry);
    drop(&w->due);
    drop(&w->in_flight);
    mem_free(w);
}
