// SPDX-License-Identifier: Apache-2.0
#include "tenant_limit.h"

#include "events.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/state/policy.h"

void *tenant_limit_find_or_add_row(const struct sched *s, struct map *table, const char *tenant,
                                   size_t size) {
    void *row = map_get(table, tenant);
    const char *name;
    if (row) return row;
    for (size_t i = 0; map_len(table) >= TENANTS_MAX && map_next(table, &i, &name, NULL);)
        if (!state_tenant(&s->state, name)) mem_free(map_del(table, name));
    row = mem_zalloc(size);
    if (row && map_set(table, tenant, row) == 0) return row;
    mem_free(row);
    return NULL;
}

void tenant_limit_fini(struct map *table) {
    void *row;
    for (size_t i = 0; map_next(table, &i, NULL, &row);) mem_free(row);
    map_fini(table);
}

void tenant_limit_emit_event(struct sched *s, struct ratelimit *events, const char *tenant,
                             const char *text) {
    enum { INTERVAL_MS = 60000 };
    if (!ratelimit_try(events, INTERVAL_MS, INTERVAL_MS, clock_mono_ms())) return;
    const struct change c = {
        .kind = CHANGE_TENANT_LIMIT, .time_ms = sched_now_ms(s), .tenant = tenant, .text = text};
    events_note(s->events, &c);
}
