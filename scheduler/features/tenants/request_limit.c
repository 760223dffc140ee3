// SPDX-License-Identifier: Apache-2.0
#include "request_limit.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/model/defaults.h"
#include "scheduler/core/events.h"
#include "scheduler/core/tenant_limit.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/tenants/state/tenants.h"

enum { SECOND_NS = 1000000000 };

struct limiter {
    struct ratelimit requests, events;
    int64_t second;
    uint32_t current, previous; /* requests in SECOND, and in the one before */
};

uint32_t request_limit_of(const Orlop__Tenant *t) {
    return t->requests ? t->requests : DEFAULT_TENANT_REQUESTS;
}

static void roll_over_second_counter(struct limiter *l, int64_t now_ns) {
    int64_t second = now_ns / SECOND_NS;
    if (second == l->second) return;
    l->previous = second == l->second + 1 ? l->current : 0;
    l->current = 0;
    l->second = second;
}

/* Caps the cost at the burst size, or a large request could never be admitted. */
static uint32_t cost_of(const struct scope *q, bool changes, uint32_t limit) {
    uint64_t cost = (changes ? REQUEST_LIMIT_WRITE_COST : 1) + q->len / REQUEST_LIMIT_BYTES;
    uint64_t burst = (uint64_t) limit * REQUEST_LIMIT_BURST_S;
    return (uint32_t) (cost < burst ? cost : burst);
}

int request_limit_admit(struct sched *s, const struct scope *q, bool changes, struct err *why) {
    const Orlop__Tenant *t = q->own ? state_tenant(&s->state, q->tenant) : NULL;
    if (!t) return 0;
    struct limiter *a =
        tenant_limit_find_or_add_row(s, feature_data(s, &tenants_feature), q->tenant, sizeof *a);
    uint32_t limit = request_limit_of(t), cost = cost_of(q, changes, limit);
    int64_t now = clock_mono_ns();
    if (!a) return err_say(why, -EAGAIN, "out of memory");
    if (!ratelimit_try(&a->requests, (int64_t) cost * SECOND_NS / limit,
                       (int64_t) REQUEST_LIMIT_BURST_S * SECOND_NS, now)) {
        char text[EVENTS_TEXT_MAX];
        snprintf(text, sizeof text, "requests: more than %u a second", limit);
        tenant_limit_emit_event(s, &a->events, t->name, text);
        return err_say(why, -EAGAIN,
                       "tenant %s exceeded its rate limit of %u requests a second (a write counts "
                       "as %d, each %d KiB as one more); retry",
                       t->name, limit, REQUEST_LIMIT_WRITE_COST, REQUEST_LIMIT_BYTES >> 10);
    }
    roll_over_second_counter(a, now);
    a->current += cost;
    return 0;
}

uint32_t request_limit_used_last_second(struct sched *s, const char *tenant) {
    struct limiter *a = map_get(feature_data(s, &tenants_feature), tenant);
    if (a) roll_over_second_counter(a, clock_mono_ns());
    return a ? a->previous : 0;
}

void request_limit_fini(struct sched *s) {
    tenant_limit_fini(feature_data(s, &tenants_feature));
}
