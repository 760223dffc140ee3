// SPDX-License-Identifier: Apache-2.0
#include "request_limit.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"
#include "scheduler/core/events.h"
#include "scheduler/features/tenants/state/tenants.h"

struct asker {
    struct shares_requests share;
    int64_t told_ms;
};

uint32_t request_limit_of(const Orlop__Tenant *t) {
    return t->requests ? t->requests : DEFAULT_TENANT_REQUESTS;
}

/* Rows stay when their tenant has gone, until there are too many. */
static struct asker *find(struct sched *s, const char *tenant) {
    struct map *all = &s->tenants_requests;
    struct asker *a = map_get(all, tenant);
    const char *name;
    if (a) return a;
    if (map_len(all) >= TENANTS_MAX)
        for (size_t i = 0; map_next(all, &i, &name, NULL);)
            if (!tenants_find(&s->state, name)) mem_free(map_del(all, name));
    a = mem_zalloc(sizeof *a);
    if (a && map_set(all, tenant, a) == 0) return a;
    mem_free(a);
    return NULL;
}

static void tell(struct sched *s, struct asker *a, const char *tenant, uint32_t limit) {
    char text[EVENTS_TEXT_MAX];
    int64_t now = clock_mono_ms();
    if (a->told_ms && now - a->told_ms < REQUEST_LIMIT_EVENT_MS) return;
    a->told_ms = now;
    snprintf(text, sizeof text, "requests: more than %u a second", limit);
    struct change c = {
        .kind = CHANGE_TENANT_LIMIT, .time_ms = sched_now_ms(s), .tenant = tenant, .text = text};
    events_note(s->events, &c);
}

/* Never more than can be saved up. */
static uint32_t cost_of(const struct scope *q, bool changes, uint32_t limit) {
    uint64_t cost = (changes ? REQUEST_LIMIT_WRITE_COST : 1) + q->len / REQUEST_LIMIT_BYTES;
    uint64_t most = (uint64_t) limit * SHARES_SAVED_S;
    return (uint32_t) (cost < most ? cost : most);
}

int request_limit_admit(struct sched *s, const struct scope *q, bool changes, struct err *why) {
    const Orlop__Tenant *t = q->own ? tenants_find(&s->state, q->tenant) : NULL;
    if (!t) return 0;
    struct asker *a = find(s, q->tenant);
    uint32_t limit = request_limit_of(t), cost = cost_of(q, changes, limit);
    int64_t now = clock_mono_ns();
    if (!a) return err_say(why, -EAGAIN, "out of memory");
    if (!shares_take_tokens(&a->share, limit, cost, now)) {
        tell(s, a, t->name, limit);
        return err_say(why, -EAGAIN,
                       "tenant %s exceeded its rate limit of %u requests a second (a write counts "
                       "as %d, each %d KiB as one more); retry",
                       t->name, limit, REQUEST_LIMIT_WRITE_COST, REQUEST_LIMIT_BYTES >> 10);
    }
    (void) shares_count(&a->share, cost, now);
    return 0;
}

uint32_t request_limit_used(struct sched *s, const char *tenant) {
    struct asker *a = map_get(&s->tenants_requests, tenant);
    return a ? shares_count(&a->share, 0, clock_mono_ns()) : 0;
}

void request_limit_fini(struct sched *s) {
    void *value;
    for (size_t i = 0; map_next(&s->tenants_requests, &i, NULL, &value);) mem_free(value);
    map_fini(&s->tenants_requests);
}
