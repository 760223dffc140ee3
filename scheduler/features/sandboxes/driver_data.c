// SPDX-License-Identifier: Apache-2.0
#include "driver_data.h"

#include "proto/base/clock.h"
#include "scheduler/session/agents.h"

void sandbox_driver_poll_after(struct sandbox_driver *d, int64_t ms) {
    const int64_t due_ms = clock_mono_ms() + ms;
    if (!d->sched->ready || d->sched->closing) return;
    if (timer_active(&d->timer) && d->poll_due_ms <= due_ms) return;
    d->poll_due_ms = due_ms;
    timer_start(&d->timer, d->sched->loop, ms, d->poll, d);
}

bool sandbox_node_has_acked(const struct sched *s, const Orlop__Sandbox *m, const struct task *t) {
    return agents_info_of(s->agents, t->node->name).acked_idx >= m->mod;
}
