// SPDX-License-Identifier: Apache-2.0
#include "periodic.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/api/problem_list.h"
#include "scheduler/cluster/clock_sync.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/feature.h"
#include "scheduler/plan/autoscaler.h"
#include "scheduler/raft/store.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/identity/members.h"

enum { SECOND_MS = 1000, BEHIND_MS = 5 }; /* the loop's timers may be a little early */

static void plan_jobs_and_autoscaling(struct periodic *x, struct plan *p, const struct app *a,
                                      int64_t wall_ms) {
    struct sched *s = x->measure.sched;
    struct cpu_budget_work work;
    if ((!a->spec->has_jobs && !a->spec->scales) ||
        cpu_budget_wait_ms(s, a->name, CPU_BUDGET_PLANS))
        return;
    cpu_budget_begin(&work, a->name);
    int r = 0;
    feature_each (f, plan_due) r = r ? r : f->plan_due(s, p, a, wall_ms);
    if (r < 0 || autoscaler_plan(p, a, &x->measure.figures) < 0)
        sched_die("out of memory for a plan");
    cpu_budget_end(s, &work, CPU_BUDGET_PLANS);
}

/* Plans the apps at map positions after FROM, up to TO. */
static void plan_app_range(struct periodic *x, struct plan *p, size_t from, size_t to) {
    int64_t wall_ms = clock_unix_ms();
    void *a;
    for (size_t i = from; !p->full && map_next(&p->s->apps, &i, NULL, &a) && i <= to;) {
        plan_jobs_and_autoscaling(x, p, a, wall_ms);
        if (p->full) x->from = i;
    }
}

void periodic_plan(struct periodic *x, struct plan *p) {
    size_t from = x->from;
    x->from = 0;
    plan_app_range(x, p, from, SIZE_MAX);
    plan_app_range(x, p, 0, from);
}

static void on_plan_applied(void *ctx, int status, uint64_t) {
    struct periodic *x = ctx;
    (void) status; /* the next tick retries if needed */
    x->proposing = false;
}

static void plan_and_propose(struct periodic *x) {
    struct sched *s = x->measure.sched;
    struct plan *p = mem_alloc(sizeof *p);
    if (!p) sched_die("out of memory for a plan");
    plan_init(p, &s->state, sched_now_ms(s), agents_acked_idx(s->agents));
    periodic_plan(x, p);
    if (p->n) x->proposing = sched_propose(s, p->entries, p->n, on_plan_applied, x) == 0;
    plan_fini(p);
    mem_free(p);
}

/* A new leader waits until each node has connected or is marked down. Otherwise a job could be
 * placed on the failed leader's node, or be skipped because an earlier run still appears active. */
static bool are_node_states_known(struct periodic *x) {
    const struct sched *s = x->measure.sched;
    if (x->started_idx != s->started_idx)
        x->patient_until_ms = clock_mono_ms() + AGENTS_COLD_MS + AGENTS_LEASE_MS;
    x->started_idx = s->started_idx;
    map_each_while (clock_mono_ms() < x->patient_until_ms, const struct node, n, &s->state.nodes)
        if (n->up && !agents_conn(s->agents, n->name)) return false;
    x->patient_until_ms = 0;
    return true;
}

static void sync_cluster_clock(struct periodic *x) {
    struct sched *s = x->measure.sched;
    if (s->ready) clock_sync_tick(s);
    /* The time was set back: samples and trends have timestamps in the future. */
    if (s->clock_offset_ms < x->clock_offset_ms) samples_fini(&x->measure.figures);
    x->clock_offset_ms = s->clock_offset_ms;
}

static void ignore_transfer_result(void *) {
}

/* A leader applies no entry before it has stored it, but its heartbeats still prevent an election. */
static void hand_over_if_disk_hangs(struct sched *s) {
    const struct member *self = s->ready ? state_member(&s->state, store_id(s->store)) : NULL;
    if (self && agents_info_of(s->agents, self->node).disk_stalled_ms >= DISK_HUNG_MS)
        cluster_transfer_leadership(s->cluster, ignore_transfer_result, NULL);
}

static void on_second(void *ctx) {
    enum { MANY_TASKS = 1000 }; /* a request then allocates more than the trim threshold */
    struct periodic *x = ctx;
    mem_keep_large(map_len(&x->measure.sched->state.tasks) >= MANY_TASKS);
    sync_cluster_clock(x);
    hand_over_if_disk_hangs(x->measure.sched);
    bool may_plan = x->measure.sched->ready && are_node_states_known(x);
    feature_each (f, tick) f->tick(x->measure.sched, may_plan);
    if (x->measure.sched->ready) {
        if (!x->proposing && may_plan) plan_and_propose(x);
        usage_poll_tick(&x->measure);
    } else {
        samples_fini(&x->measure.figures);
    }
    problem_list_tick(x->measure.sched);
    uv_update_time(x->measure.sched->loop);
    int64_t in_ms = SECOND_MS - clock_unix_ms() % SECOND_MS + BEHIND_MS;
    timer_start(&x->timer, x->measure.sched->loop, in_ms, on_second, x);
}

void periodic_start(struct periodic *x, struct sched *s) {
    *x = (struct periodic){.measure.sched = s};
    s->figures = &x->measure.figures;
    timer_start(&x->timer, x->measure.sched->loop, 0, on_second, x);
}

void periodic_close(struct periodic *x) {
    timer_stop(&x->timer);
}

void periodic_fini(struct periodic *x) {
    usage_poll_fini(&x->measure);
}
