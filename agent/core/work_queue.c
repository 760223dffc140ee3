// SPDX-License-Identifier: Apache-2.0
#include "agent/core/work_queue.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"

void threads_make(void) {
    char text[16];
    snprintf(text, sizeof text, "%d", THREADS_ALL);
    ensure(setenv("UV_THREADPOOL_SIZE", text, 1) == 0); /* fails only without memory */
}

void threads_init(struct threads *t, uv_loop_t *loop, size_t most) {
    *t = (struct threads){.loop = loop, .most = most};
    list_init(&t->waiting);
    list_init(&t->taken);
}

/* NULL: nobody who waits may have another thread. */
static struct threads_job *next(const struct threads *t) {
    struct threads_job *best = NULL;
    size_t fewest = SIZE_MAX;
    list_each (it, &t->waiting) {
        struct threads_job *j = list_entry(it, struct threads_job, node);
        const char *app = j->share.app;
        struct share_count n = share_count(&t->taken, app);
        size_t has = tenant_len(app) ? n.tenant : n.app;
        if (has >= fewest || !share_is_free(&t->taken, app, t->most, t->most / 2)) continue;
        best = j;
        fewest = has;
        if (has == 0) break;
    }
    return best;
}

static void go_on(struct threads *t);

/* Whoever has the threads may go with his last job. */
static void done(uv_work_t *w, int status) {
    struct threads_job *j = w->data;
    share_give(&j->share);
    go_on(j->threads);
    j->after(w, status);
}

static void go_on(struct threads *t) {
    for (struct threads_job *j; (j = next(t)) != NULL;) {
        list_del(&j->node);
        list_add_tail(&t->taken, &j->share.node);
        int r = uv_queue_work(t->loop, j->work, j->run, done);
        ensure(r == 0); /* fails only for a NULL callback */
    }
}

int threads_admit(const struct threads *t, const char *of, struct err *why) {
    size_t n = threads_waiting(t, of);
    if (n < (tenant_len(of) ? THREADS_WAITING_MAX : THREADS_OTHERS_WAITING_MAX)) return 0;
    if (!tenant_len(of))
        return err_say(why, -EAGAIN, "%zu requests are already queued on this node; retry", n);
    return err_say(why, -EAGAIN,
                   "%zu requests of tenant %.*s are already queued on this node; retry", n,
                   (int) tenant_len(of) - 1, of);
}

void threads_queue(struct threads *t, struct threads_job *j, const char *of, uv_work_t *w,
                   uv_work_cb run, uv_after_work_cb after) {
    *j = (struct threads_job){.threads = t, .work = w, .run = run, .after = after};
    snprintf(j->share.app, sizeof j->share.app, "%s", of);
    w->data = j;
    list_add_tail(&t->waiting, &j->node);
    go_on(t);
}

size_t threads_waiting(const struct threads *t, const char *of) {
    size_t n = 0;
    list_each (it, &t->waiting)
        n += tenant_same(list_entry(it, struct threads_job, node)->share.app, of);
    return n;
}
