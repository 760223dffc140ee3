// SPDX-License-Identifier: Apache-2.0
#include "cpu_budget.h"

#include <stdio.h>

#include "events.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/features/tenants/state/tenants.h"

enum { TELL_MS = 60000, PARTS = 8 };

struct row {
    struct shares_time of[CPU_BUDGET__COUNT];
    int64_t told_ms;
    unsigned changes; /* on their way to the log */
};

int64_t cpu_budget_now_ns(void) {
    return clock__ns(CLOCK_THREAD_CPUTIME_ID);
}

static const char *name_of(const char *of, char buf[static TENANT_NAME_MAX]) {
    snprintf(buf, TENANT_NAME_MAX, "%.*s", (int) tenant_len(of) - 1, of);
    return buf;
}

/* NULL: its time has no limit. */
static const Orlop__Tenant *find_tenant(const struct sched *s, const char *of) {
    char name[TENANT_NAME_MAX];
    const Orlop__Tenant *t = tenant_len(of) ? tenants_find(&s->state, name_of(of, name)) : NULL;
    return t && t->requests != UINT32_MAX ? t : NULL;
}

/* Rows stay when their tenant has gone, until there are too many. */
static struct row *row_of(struct sched *s, const char *tenant) {
    struct map *all = &s->tenants_times;
    struct row *r = map_get(all, tenant);
    const char *name;
    if (r) return r;
    for (size_t i = 0; map_len(all) >= TENANTS_MAX && map_next(all, &i, &name, NULL);)
        if (!tenants_find(&s->state, name)) mem_free(map_del(all, name));
    r = mem_zalloc(sizeof *r);
    if (r && map_set(all, tenant, r) == 0) return r;
    mem_free(r);
    return NULL;
}

static void tell(struct sched *s, struct row *r, const char *tenant, enum cpu_budget_kind kind) {
    static const char *const texts[CPU_BUDGET__COUNT] = {
        [CPU_BUDGET_REQUESTS] = "scheduler CPU time: its requests are throttled",
        [CPU_BUDGET_WAITERS] = "scheduler CPU time: its log streams and watches are delayed",
        [CPU_BUDGET_PLANS] =
            "scheduler CPU time: placement and replacement of its containers are delayed",
        [CPU_BUDGET_SWAPS] = "scheduler CPU time: its rollbacks, clones and moves are delayed",
    };
    int64_t now = clock_mono_ms();
    if (r->told_ms && now - r->told_ms < TELL_MS) return;
    r->told_ms = now;
    const struct change c = {.kind = CHANGE_TENANT_LIMIT,
                             .time_ms = sched_now_ms(s),
                             .tenant = tenant,
                             .text = texts[kind]};
    events_note(s->events, &c);
}

int64_t cpu_budget_wait_ms(struct sched *s, const char *of, enum cpu_budget_kind kind) {
    const Orlop__Tenant *t = find_tenant(s, of);
    struct row *r = t ? map_get(&s->tenants_times, t->name) : NULL;
    int64_t wait_ms = r ? shares_time_wait_ms(&r->of[kind], clock_mono_ns()) : 0;
    if (wait_ms) tell(s, r, t->name, kind);
    return wait_ms;
}

void cpu_budget_charge(struct sched *s, const char *of, enum cpu_budget_kind kind,
                       int64_t spent_ns) {
    const Orlop__Tenant *t = find_tenant(s, of);
    struct row *r = t ? row_of(s, t->name) : NULL;
    if (!r) return;
    int64_t now = clock_mono_ns(), of_all = spent_ns / 3 * 4, cost = spent_ns * PARTS;
    int64_t equal = of_all * CPU_BUDGET__COUNT * (int64_t) map_len(&s->tenants_times);
    if (shares_time_wait_ms(&s->tenants_time, now) && equal > cost) cost = equal;
    shares_time_take(&s->tenants_time, of_all, now);
    shares_time_take(&r->of[kind], cost, now);
}

bool cpu_budget_write_begin(struct sched *s, const char *of) {
    const Orlop__Tenant *t = find_tenant(s, of);
    struct row *r = t ? row_of(s, t->name) : NULL;
    if (r && r->changes == CPU_BUDGET_CHANGES_MAX) return false;
    if (r) r->changes++;
    return true;
}

/* Its limit may have come or gone meanwhile, and so may the tenant. */
void cpu_budget_write_end(struct sched *s, const char *of) {
    char name[TENANT_NAME_MAX];
    struct row *r = tenant_len(of) ? map_get(&s->tenants_times, name_of(of, name)) : NULL;
    if (r && r->changes) r->changes--;
}

void cpu_budget_begin(struct cpu_budget_work *w, const char *of) {
    size_t len = tenant_len(of) < sizeof w->of ? tenant_len(of) : 0;
    memcpy(w->of, of, len);
    w->of[len] = '\0';
    w->began_ns = len ? cpu_budget_now_ns() : 0;
}

void cpu_budget_end(struct sched *s, const struct cpu_budget_work *w, enum cpu_budget_kind kind) {
    if (*w->of) cpu_budget_charge(s, w->of, kind, cpu_budget_now_ns() - w->began_ns);
}

void cpu_budget_fini(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&s->tenants_times, &i, NULL, &value);) mem_free(value);
    map_fini(&s->tenants_times);
}
