// SPDX-License-Identifier: Apache-2.0
#include "agent/core/work_queue.h"

#include <errno.h>
#include <stdint.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

void workq_init(struct workq *t, uv_loop_t *loop, size_t most) {
    *t = (struct workq){.loop = loop, .most = most};
    list_init(&t->waiting);
    list_init(&t->taken);
}

static bool may_start(const struct workq *t, const struct workq_job *j) {
    return fair_share_is_free(&t->taken, j->share.app, t->most, t->most / 2);
}

/* Prefers the owner with the fewest running jobs. NULL if no waiting job may start. */
static struct workq_job *pick_next_job(const struct workq *t) {
    struct workq_job *best = NULL;
    const char *previous_app = NULL;
    size_t fewest = SIZE_MAX;
    list_each_entry (struct workq_job, j, &t->waiting, share.node) {
        if (previous_app && str_eq(j->share.app, previous_app))
            continue; /* it would lose the tie */
        previous_app = j->share.app;

        struct share_count n = fair_share_count(&t->taken, j->share.app);
        size_t has = j->share.owner.set ? n.tenant : n.app;
        if (has >= fewest || !may_start(t, j)) continue;
        best = j;
        fewest = has;
        if (has == 0) break;
    }
    return best;
}

static void start_job(struct workq *t, struct workq_job *j);

static void run_job(struct pool_job *w) {
    struct workq_job *j = container_of(w, struct workq_job, work);
    j->run(j->ctx);
}

/* No waiting job could start before, so the free thread admits at most one. AFTER comes last, because it may free the queue. */
static void job_done(struct pool_job *w) {
    struct workq_job *j = container_of(w, struct workq_job, work);
    fair_share_release(&j->share);
    struct workq_job *next = pick_next_job(j->threads);
    if (next) start_job(j->threads, next);
    j->after(j->ctx);
}

static void start_job(struct workq *t, struct workq_job *j) {
    list_del(&j->share.node);
    list_add_tail(&t->taken, &j->share.node);
    job_pool_submit(t->loop, &j->work, run_job, job_done);
}

int workq_check_queue_limit(const struct workq *t, const char *of, struct err *why) {
    const struct tenant_id owner = tenant_of(of);
    size_t n = workq_count_tenant_waiting(t, of);
    if (n < (owner.set ? WORKQ_WAITING_MAX : WORKQ_OTHERS_WAITING_MAX)) return 0;
    if (!owner.set)
        return err_say(why, -EAGAIN, "%zu requests are already queued on this node; retry", n);
    return err_say(why, -EAGAIN, "%zu requests of tenant %s are already queued on this node; retry",
                   n, owner.name);
}

void workq_queue(struct workq *t, struct workq_job *j, const char *of, workq_fn *run,
                 workq_fn *after, void *ctx) {
    *j = (struct workq_job){.threads = t, .run = run, .after = after, .ctx = ctx};
    fair_share_take(&t->waiting, &j->share, of);
    if (may_start(t, j)) start_job(t, j); /* no earlier job may, or it would be running */
}

size_t workq_count_tenant_waiting(const struct workq *t, const char *of) {
    return fair_share_count(&t->waiting, of).tenant;
}
