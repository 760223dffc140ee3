// SPDX-License-Identifier: Apache-2.0
#include "fairness.h"

#include "cpu_budget.h"
#include "proto/base/mem.h"
#include "scheduler/plan/plan.h"

/* Runs W, which may free it, and returns 0; or returns the delay in ms if its tenant is throttled.
 * A former leader does not throttle, so that all clients fail over at once. */
static int64_t run_within_budget(struct sched *s, struct sched_waiter *w) {
    struct cpu_budget_work work;
    const char *app = w->app ? w->app : "";
    int64_t wait_ms = s->ready ? cpu_budget_wait_ms(s, app, CPU_BUDGET_WAITERS) : 0;
    if (wait_ms) return wait_ms;
    cpu_budget_begin(&work, app);
    w->turn(w);
    cpu_budget_end(s, &work, CPU_BUDGET_WAITERS);
    return 0;
}

void fairness_run_waiters(struct sched *s) {
    struct list later;
    int64_t first_ms = INT64_MAX;
    list_init(&later);
    s->turning = true;
    list_each_safe (it, &s->waiting) {
        int64_t wait_ms = run_within_budget(s, list_entry(it, struct sched_waiter, link));
        if (!wait_ms) continue;
        if (wait_ms < first_ms) first_ms = wait_ms;
        list_del(it);
        list_add_head(&later, it);
    }
    list_each_safe (it, &later) {
        list_del(it);
        list_add_head(&s->waiting, it);
    }
    s->turning = false;
    map_fini(&s->marks);
    s->look_ms = first_ms == INT64_MAX ? INT64_MAX : sched_now_ms(s) + first_ms;
}

void fairness_run_waiter(struct sched *s, struct sched_waiter *w) {
    if (run_within_budget(s, w)) sched__wake_loop(s);
}

/* Checks all budgets before planning any app. Otherwise a tenant's first app could starve its
 * others. */
static void defer_throttled_apps(struct sched *s, int64_t now_ms) {
    const char *name;
    void *value;
    for (size_t i = 0; map_len(&s->tenants_times) && map_next(&s->apps, &i, &name, &value);) {
        struct app_work *w = value;
        int64_t wait_ms = w->dirty ? cpu_budget_wait_ms(s, name, CPU_BUDGET_PLANS) : 0;
        if (!wait_ms) continue;
        w->dirty = false;
        w->wake_ms = now_ms + wait_ms;
    }
}

static void plan_app_and_charge_cpu(struct sched *s, struct plan *p, const char *name,
                                    struct app_work *w) {
    const struct app *a = state_app(&s->state, name);
    struct cpu_budget_work work;
    size_t before = p->n;
    p->wake_ms = INT64_MAX;
    cpu_budget_begin(&work, name);
    if (a && plan_app(p, a) < 0) sched_die("out of memory for a plan");
    cpu_budget_end(s, &work, CPU_BUDGET_PLANS);
    w->dirty = p->full;
    w->planned = p->n > before;
    w->wake_ms = p->wake_ms;
    /* The loop scans this table in every iteration, so idle apps leave it. */
    if (!a || (!w->dirty && !w->planned && w->wake_ms == INT64_MAX))
        mem_free(map_del(&s->apps, name));
}

/* Plans the dirty apps at map positions after FROM, up to TO. */
static void plan_dirty_apps_in_range(struct sched *s, struct plan *p, size_t from, size_t to) {
    const char *name;
    void *value;
    for (size_t i = from; !plan_is_over(p) && map_next(&s->apps, &i, &name, &value) && i <= to;) {
        if (((struct app_work *) value)->dirty) plan_app_and_charge_cpu(s, p, name, value);
        if (plan_is_over(p)) s->plan_from = i;
    }
}

void fairness_plan_dirty_apps(struct sched *s, struct plan *p) {
    size_t from = s->plan_from;
    s->plan_from = 0;
    defer_throttled_apps(s, p->now_ms);
    plan_dirty_apps_in_range(s, p, from, SIZE_MAX);
    plan_dirty_apps_in_range(s, p, 0, from);
    if (!map_len(&s->apps)) map_fini(&s->apps); /* frees the slots of deleted entries */
}
