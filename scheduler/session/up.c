// SPDX-License-Identifier: Apache-2.0
#include "up.h"

#include "proto/base/clock.h"

static void on_node_up_applied(void *ctx, int status, uint64_t) {
    struct session *s = ctx;
    if (status < 0) s->up_proposed = false;
    session_unref(s);
}

/* Whether N still runs tasks that were replaced while it was unreachable. It is marked up only
 * after they stop, or after AGENTS_RETURN_MS. */
static bool runs_orphaned_tasks(const struct session *s, const struct node *n) {
    if (clock_mono_ms() - s->synced_ms > AGENTS_RETURN_MS) return false;
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (t->status.state == ORLOP__TASK_STATE__ORPHANED && t->holds) return true;
    return false;
}

/* Retried with each heartbeat, because a full disk can reject the proposal. */
void session_propose_up(struct session *s) {
    const struct node *n = state_node(&s->agents->sched->state, s->agent->name);
    if (!n || n->up || s->up_proposed || s->acked_idx < s->sync_idx || runs_orphaned_tasks(s, n))
        return;
    if (clock_mono_ms() < s->agent->fenced_until_ms) return;
    Orlop__EntryNodeUp e = ORLOP__ENTRY_NODE_UP__INIT;
    e.node = s->agent->name;
    e.acked_idx = s->acked_idx;
    s->up_proposed = sched_propose_one(s->agents->sched, ORLOP__ENTRY__WHAT_NODE_UP, &e,
                                       on_node_up_applied, s) == 0;
    if (s->up_proposed) s->refs++;
}
