// SPDX-License-Identifier: Apache-2.0
#include "cpu_budget.h"

#include "proto/base/clock.h"
#include "scheduler/state/policy.h"
#include "tenant_limit.h"

enum { BURST_NS = 2000000000, PARTS = 8 };

struct row {
    struct ratelimit of[CPU_BUDGET__COUNT];
    struct ratelimit events;
    unsigned changes; /* writes in progress */
};

int64_t cpu_budget_thread_cpu_ns(void) {
    return clock__ns(CLOCK_THREAD_CPUTIME_ID);
}

static bool is_limited(const struct sched *s, const struct tenant_id *id) {
    const Orlop__Tenant *t = id->set ? state_tenant(&s->state, id->name) : NULL;
    return t && t->requests != UINT32_MAX;
}

/* NULL: no limit applies, or out of memory. */
static struct row *find_or_add_tenant_budget(struct sched *s, struct tenant_id id) {
    return is_limited(s, &id)
               ? tenant_limit_find_or_add_row(s, &s->tenants_times, id.name, sizeof(struct row))
               : NULL;
}

static const char *const texts[CPU_BUDGET__COUNT] = {
    [CPU_BUDGET_REQUESTS] = "scheduler CPU time: its requests are throttled",
    [CPU_BUDGET_WAITERS] = "scheduler CPU time: its log streams and watches are delayed",
    [CPU_BUDGET_PLANS] =
        "scheduler CPU time: placement and replacement of its containers are delayed",
    [CPU_BUDGET_SWAPS] = "scheduler CPU time: its rollbacks, clones and moves are delayed",
};

int64_t cpu_budget_wait_ms(struct sched *s, const char *of, enum cpu_budget_kind kind) {
    const struct tenant_id id = tenant_of(of);
    struct row *r = is_limited(s, &id) ? map_get(&s->tenants_times, id.name) : NULL;
    int64_t wait_ns = r ? ratelimit_delay(&r->of[kind], BURST_NS, clock_mono_ns()) : 0;
    if (wait_ns) tenant_limit_emit_event(s, &r->events, id.name, texts[kind]);
    return (wait_ns + 999999) / 1000000;
}

static void charge(struct sched *s, struct row *r, enum cpu_budget_kind kind, int64_t spent_ns) {
    if (!r) return;
    int64_t now = clock_mono_ns(), of_all = spent_ns / 3 * 4, cost = spent_ns * PARTS;
    int64_t equal = of_all * CPU_BUDGET__COUNT * (int64_t) map_len(&s->tenants_times);
    if (ratelimit_delay(&s->tenants_time, BURST_NS, now) && equal > cost) cost = equal;
    ratelimit_charge(&s->tenants_time, of_all, now);
    ratelimit_charge(&r->of[kind], cost, now);
}

void cpu_budget_charge(struct sched *s, const char *of, enum cpu_budget_kind kind,
                       int64_t spent_ns) {
    charge(s, find_or_add_tenant_budget(s, tenant_of(of)), kind, spent_ns);
}

bool cpu_budget_acquire_write_slot(struct sched *s, const char *of) {
    struct row *r = find_or_add_tenant_budget(s, tenant_of(of));
    if (r && r->changes == CPU_BUDGET_CHANGES_MAX) return false;
    if (r) r->changes++;
    return true;
}

/* The tenant or its limit may have been added or removed since the write began. */
void cpu_budget_release_write_slot(struct sched *s, const char *of) {
    struct row *r = map_get(&s->tenants_times, tenant_of(of).name);
    if (r && r->changes) r->changes--;
}

void cpu_budget_begin(struct cpu_budget_work *w, const char *of) {
    w->tenant = tenant_of(of);
    w->began_ns = w->tenant.set ? cpu_budget_thread_cpu_ns() : 0;
}

void cpu_budget_end(struct sched *s, const struct cpu_budget_work *w, enum cpu_budget_kind kind) {
    if (w->tenant.set)
        charge(s, find_or_add_tenant_budget(s, w->tenant), kind,
               cpu_budget_thread_cpu_ns() - w->began_ns);
}

void cpu_budget_fini(struct sched *s) {
    tenant_limit_fini(&s->tenants_times);
}
