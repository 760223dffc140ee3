// SPDX-License-Identifier: Apache-2.0
/* A Report has the status of all tasks; later messages have changes. A status is acknowledged only once it is in the
 * log. */
#include "status.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/validate/check.h"
#include "up.h"

static void send_committed(struct session *s, Orlop__TaskStatus *const *tasks, size_t n) {
    auto_free Orlop__TaskStatus *bare = mem_array(n + 1, sizeof *bare);
    auto_free Orlop__TaskStatus **list = mem_array(n + 1, sizeof *list);
    if (!bare || !list) return; /* the agent resends unacknowledged statuses */
    for (size_t i = 0; i < n; i++) {
        orlop__task_status__init(&bare[i]);
        bare[i].task = tasks[i]->task;
        bare[i].boot = tasks[i]->boot;
        bare[i].attempt = tasks[i]->attempt;
        bare[i].state = tasks[i]->state;
        bare[i].gone = tasks[i]->gone;
        list[i] = &bare[i];
    }
    Orlop__Committed c = ORLOP__COMMITTED__INIT;
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    c.tasks = list;
    c.n_tasks = n;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_COMMITTED;
    m.committed = &c;
    if (n) session_send(s, &m);
}

struct sync_call {
    struct session *session;
    struct session_batch batch; /* for Committed */
};

static void on_node_sync_applied(void *ctx, int status, uint64_t idx) {
    struct sync_call *c = ctx;
    struct session *s = c->session;
    if (!session_over(s) && status < 0)
        session_fail(s, status, "cannot store the node's container status report now");
    if (!session_over(s)) {
        s->stage = SESSION_SYNCED;
        s->sync_idx = idx;
        s->synced_ms = clock_mono_ms();
        s->want_full = true; /* sent in the next loop iteration */
        if (s->hello->acked && s->hello->acked->inc == s->agents->sched->state.inc)
            s->acked_idx = s->hello->acked->idx;
        send_committed(s, c->batch.list, c->batch.n);
    }
    session_propose_pending_statuses(s);
    session_batch_fini(&c->batch);
    mem_free(c);
    session_unref(s);
}

static int batch_add(struct session_batch *b, const Orlop__TaskStatus *st) {
    uintptr_t place = (uintptr_t) map_get(&b->index, st->task);
    Orlop__TaskStatus *copy = arena_copy(&b->arena, &st->base);
    if (!copy) return -ENOMEM;
    if (place) {
        b->list[place - 1] = copy; /* the stream is in order: the newest status wins */
        return 0;
    }
    if (array_grow(&b->list, &b->cap, b->n + 1) < 0) return -ENOMEM;
    if (map_set(&b->index, copy->task, (void *) (uintptr_t) (b->n + 1)) < 0) return -ENOMEM;
    b->list[b->n++] = copy;
    return 0;
}

static bool is_task_on_session_node(const struct session *s, const Orlop__TaskStatus *st) {
    const struct task *t = state_task(&s->agents->sched->state, st->task);
    return t && t->node && str_eq(t->node->name, s->agent->name);
}

/* Moves the statuses of tasks on S's node to the front, and returns their number. The others are
 * acknowledged but not logged, as they would change nothing. This invalidates B's index, so nothing
 * may be added afterwards. */
static size_t partition_own_task_statuses(const struct session *s, struct session_batch *b) {
    size_t n = 0;
    for (size_t i = 0; i < b->n; i++) {
        Orlop__TaskStatus *st = b->list[i];
        if (!is_task_on_session_node(s, st)) continue;
        b->list[i] = b->list[n];
        b->list[n++] = st;
    }
    return n;
}

static int propose_sync(struct session *s, const Orlop__Report *report) {
    struct sync_call *c = mem_zalloc(sizeof *c);
    if (!c) return -ENOMEM;
    c->session = s;
    arena_init(&c->batch.arena, SESSION_BATCH_BYTES);
    int r = 0;
    for (size_t i = 0; i < report->n_tasks && !r; i++) r = batch_add(&c->batch, report->tasks[i]);
    Orlop__EntryNodeSync e = ORLOP__ENTRY_NODE_SYNC__INIT;
    e.node = s->agent->name;
    e.acked = report->acked;
    e.tasks = c->batch.list;
    e.n_tasks = partition_own_task_statuses(s, &c->batch);
    if (!r)
        r = sched_propose_one(s->agents->sched, ORLOP__ENTRY__WHAT_NODE_SYNC, &e,
                              on_node_sync_applied, c);
    if (r < 0) {
        session_batch_fini(&c->batch);
        mem_free(c);
        return r;
    }
    s->refs++;
    return 0;
}

void session_handle_full_report(struct session *s, const Orlop__Report *report) {
    struct err err = {0};
    if (s->stage != SESSION_WELCOMED) {
        session_fail(s, -EPROTO, "Report message received before Welcome");
        return;
    }
    int r = check_statuses(report->tasks, report->n_tasks, &err);
    if (!r) r = propose_sync(s, report);
    if (r < 0)
        session_fail(s, r,
                     err.code ? err.text : "cannot store the node's container status report now");
    else
        s->stage = SESSION_SYNCING;
}

struct status_call {
    struct session *session;
    struct session_batch batch;
};

/* B was rejected, usually by a full disk. The node stays connected, since exec and logs need no log
 * entry. The statuses are retried at the next heartbeat, unless newer ones have arrived. */
static void requeue_statuses(struct session *s, const struct session_batch *b, int status) {
    int r = status == -ENOSPC || status == -EAGAIN ? 0 : status;
    for (size_t i = 0; i < b->n && !r; i++)
        if (!map_get(&s->pending.index, b->list[i]->task)) r = batch_add(&s->pending, b->list[i]);
    if (r < 0) session_fail(s, r, "cannot store task statuses now");
}

static void status_applied(void *ctx, int status, uint64_t) {
    struct status_call *c = ctx;
    struct session *s = c->session;
    s->batch_in_flight = false;
    if (!session_over(s) && status == 0) send_committed(s, c->batch.list, c->batch.n);
    if (!session_over(s) && status < 0) requeue_statuses(s, &c->batch, status);
    if (status == 0) session_propose_pending_statuses(s); /* statuses that arrived meanwhile */
    if (status == 0 && !session_over(s)) session_propose_up(s);
    session_batch_fini(&c->batch);
    mem_free(c);
    session_unref(s);
}

/* At most one proposal is in flight; statuses that arrive meanwhile form the next batch. */
void session_propose_pending_statuses(struct session *s) {
    if (session_over(s) || s->stage != SESSION_SYNCED || !s->pending.n || s->batch_in_flight)
        return;
    struct status_call *c = mem_zalloc(sizeof *c);
    if (!c) {
        session_fail(s, -ENOMEM, "out of memory");
        return;
    }
    c->session = s;
    c->batch = s->pending;
    c->batch.arena.allocator.allocator_data = &c->batch.arena; /* it has moved */
    s->pending = (struct session_batch){0};
    arena_init(&s->pending.arena, SESSION_BATCH_BYTES);
    Orlop__EntryTaskStatus e = ORLOP__ENTRY_TASK_STATUS__INIT;
    e.node = s->agent->name;
    e.tasks = c->batch.list;
    e.n_tasks = partition_own_task_statuses(s, &c->batch);
    int r =
        sched_propose_one(s->agents->sched, ORLOP__ENTRY__WHAT_TASK_STATUS, &e, status_applied, c);
    if (r < 0) {
        session_batch_fini(&c->batch);
        mem_free(c);
        session_fail(s, r, "cannot store task statuses now");
        return;
    }
    s->refs++;
    s->batch_in_flight = true;
}

void session_handle_status_batch(struct session *s, const Orlop__StatusBatch *b) {
    struct err err = {0};
    if (s->stage < SESSION_SYNCING) return; /* the Report will include them */
    int r = check_statuses(b->tasks, b->n_tasks, &err);
    if (!r && s->pending.n > CHECK_REPORT_TASKS_MAX) r = -ENOBUFS;
    for (size_t i = 0; i < b->n_tasks && !r; i++) r = batch_add(&s->pending, b->tasks[i]);
    if (r < 0) {
        session_fail(s, r, err.code ? err.text : "the node sent too many statuses at once");
        return;
    }
    session_propose_pending_statuses(s);
}
