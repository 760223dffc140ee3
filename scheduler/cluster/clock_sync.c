// SPDX-License-Identifier: Apache-2.0
#include "clock_sync.h"

#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "scheduler/session/agents.h"

enum { CLOCK_TOLERANCE_MS = 10000 };

/* 2025-01-01. An earlier date is no correction: the machine has booted without a hardware clock. */
static const int64_t earliest_plausible_ms = INT64_C(1735689600000);

/* One leader whose clock is behind must not make expired tokens valid again. */
static bool majority_of_clocks_agree(const struct sched *s) {
    size_t up = 1, agreeing = 1;
    for (size_t i = 0; i < s->state.n_members; i++) {
        const struct member *m = &s->state.members[i];
        const struct node *n = state_node(&s->state, m->node);
        if (m->id == store_id(s->store) || !n || !n->up) continue;
        struct agents_info info = agents_info_of(s->agents, m->node);
        up++;
        agreeing +=
            info.connected && info.clock_known && llabs(info.clock_skew_ms) <= CLOCK_TOLERANCE_MS;
    }
    return 2 * agreeing > up;
}

static void on_clock_set(void *ctx, int status, uint64_t) {
    struct sched *s = ctx;
    s->setting_clock = false;
    if (status < 0) return; /* the next tick retries */
    int64_t unix_ns = clock_unix_ns(), offset_ms = (unix_ns - clock_mono_ns()) / 1000000;
    log_warn("clock.set", "back_ms=%lld", (long long) (s->clock_offset_ms - offset_ms));
    s->clock_offset_ms = offset_ms;
    sched_replan_all_apps(s); /* the planned wake-up times are based on the old clock */
}

void clock_sync_tick(struct sched *s) {
    Orlop__EntryClockSet e = ORLOP__ENTRY_CLOCK_SET__INIT;
    if (s->setting_clock) return;
    int64_t cluster_ms = sched_now_ms(s);
    e.time_unix_ms = clock_unix_ms();
    if (cluster_ms - e.time_unix_ms <= CLOCK_TOLERANCE_MS ||
        e.time_unix_ms < earliest_plausible_ms || !majority_of_clocks_agree(s))
        return;
    s->setting_clock = sched_propose_one(s, ORLOP__ENTRY__WHAT_CLOCK_SET, &e, on_clock_set, s) == 0;
}
