// SPDX-License-Identifier: Apache-2.0
#include "agent_state.h"

#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/state/identity/members.h"

struct agent *agents__find_or_create(struct agents *a, const char *node) {
    struct agent *g = map_get(&a->by_node, node);
    if (g) return g;
    g = mem_zalloc(sizeof *g);
    if (!g || map_set(&a->by_node, node, g) < 0) {
        mem_free(g);
        return NULL;
    }
    snprintf(g->name, sizeof g->name, "%s", node);
    g->heard_ms = g->leased_ms = clock_mono_ms();
    return g;
}

bool agents__is_worker(const struct agents *a, const struct bus_peer *p) {
    return p->uid == (uid_t) -1 && !state_member_on(&a->sched->state, p->name);
}

bool agents_within_rate(struct agents *a, const struct bus_peer *p, enum agents_share what,
                        size_t len) {
    static const struct {
        uint32_t a_second, bytes; /* a message costs 1, plus 1 per `bytes` */
    } rates[AGENTS_SHARE__COUNT] = {
        [AGENTS_SHARE_MESSAGES] = {16384, 64},
        [AGENTS_SHARE_VIEWS] = {2, BUS_FRAME_MAX},
        [AGENTS_SHARE_REQUESTS] = {256, 4096},
        [AGENTS_SHARE_CONTAINERS] = {1024, 4096},
    };
    ensure(rates[what].bytes);
    if (!agents__is_worker(a, p)) return true;
    struct agent *g = agents__find_or_create(a, p->name);
    const int64_t second_ns = 1000000000, burst_ns = 10 * second_ns;
    int64_t cost_ns = (1 + (int64_t) (len / rates[what].bytes)) * second_ns / rates[what].a_second;
    return g && ratelimit_try(&g->shares[what], cost_ns, burst_ns, clock_mono_ns());
}

bool agents_is_stuck(struct agents_lag *lag, uint64_t acked_idx, uint64_t newest_idx,
                     int64_t now_ms) {
    if (acked_idx >= newest_idx)
        lag->since_ms = 0;
    else if (!lag->since_ms || acked_idx >= lag->idx)
        *lag = (struct agents_lag){now_ms, newest_idx};
    return lag->since_ms && now_ms - lag->since_ms > AGENTS_VIEW_LAG_MS;
}

bool agents__may_renew_lease(const struct agent *g, int64_t now) {
    if (now < g->fenced_until_ms) return false;
    return !g->lag.since_ms || now - g->lag.since_ms <= AGENTS_VIEW_LAG_MS - AGENTS_LEASE_MS;
}

void agents__reset_lease_timers(struct agents *a) {
    int64_t now = clock_mono_ms();
    void *value;
    map_each (struct agent, g, &a->by_node) {
        g->heard_ms = g->leased_ms = now;
        g->refused_until_ms = 0;
        g->disk_fault = (struct disk_fault){0};
        g->disk = g->volumes_disk = (struct disk_report){0}; /* from an earlier leadership */
        g->lag = (struct agents_lag){0}; /* other leaders may have granted leases */
    }
    for (size_t i = 0; map_next(&a->sched->state.nodes, &i, NULL, &value);) {
        struct agent *g = agents__find_or_create(a, ((const struct node *) value)->name);
        if (g) g->heard_ms = g->leased_ms = now;
    }
}
