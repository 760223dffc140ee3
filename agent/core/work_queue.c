// SPDX-License-Identifier: Apache-2.0
#include "agent/core/work_queue.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"

void workq_make(void) {
    char text[16];
    snprintf(text, sizeof text, "%d", WORKQ_ALL);
    ensure(setenv("UV_THREADPOOL_SIZE", text, 1) == 0); /* fails only without memory */
}

void workq_init(struct workq *t, uv_loop_t *loop, size_t most) {
    *t = (struct workq){.loop = loop, .most = most};
    list_init(&t->waiting);
    list_init(&t->taken);
}

/* NULL: nobody who waits may have another thread. */
static struct workq_job *next(const struct workq *t) {
    struct workq_job *best = NULL;
    size_t fewest = SIZE_MAX;
    list_each (it, &t->waiting) {
        struct workq_job *j = list_entry(it, struct workq_job, node);
        const char *app = j->share.app;
        struct share_count n = fair_share_count(&t->taken, app);
        size_t has = tenant_len(app) ? n.tenant : n.app;
        if (has >= fewest || !fair_share_is_free(&t->taken, app, t->most, t->most / 2)) continue;
        best = j;
        fewest = has;
        if (has == 0) break;
    }
    return best;
}

static void go_on(struct workq *t);

/* Whoever has the threads may go with his last job. */
static void done(uv_work_t *w, int status) {
    struct workq_job *j = w->data;
    fair_share_release(&j->share);
    go_on(j->threads);
    j->after(w, status);
}

static void go_on(struct workq *t) {
    for (struct workq_job *j; (j = next(t)) != NULL;) {
        list_del(&j->node);
        list_add_tail(&t->taken, &j->share.node);
        int r = uv_queue_work(t->loop, j->work, j->run, done);
        ensure(r == 0); /* fails only for a NULL callback */
    }
}

int workq_admit(const struct workq *t, const char *of, struct err *why) {
    size_t n = workq_waiting(t, of);
    if (n < (tenant_len(of) ? WORKQ_WAITING_MAX : WORKQ_OTHERS_WAITING_MAX)) return 0;
    if (!tenant_len(of))
        return err_say(why, -EAGAIN, "%zu requests are already queued on this node; retry", n);
    return err_say(why, -EAGAIN,
                   "%zu requests of tenant %.*s are already queued on this node; retry", n,
                   (int) tenant_len(of) - 1, of);
}

void workq_queue(struct workq *t, struct workq_job *j, const char *of, uv_work_t *w, uv_work_cb run,
                 uv_after_work_cb after) {
    *j = (struct workq_job){.threads = t, .work = w, .run = run, .after = after};
    snprintf(j->share.app, sizeof j->share.app, "%s", of);
    w->data = j;
    list_add_tail(&t->waiting, &j->node);
    go_on(t);
}

size_t workq_waiting(const struct workq *t, const char *of) {
    size_t n = 0;
    list_each (it, &t->waiting)
        n += tenant_same(list_entry(it, struct workq_job, node)->share.app, of);
    return n;
}
