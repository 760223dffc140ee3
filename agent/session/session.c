// SPDX-License-Identifier: Apache-2.0
/*
 *   DOWN ──Welcome──► WELCOMED ──inc on disk, Report──► REPORTED ──first full set──► SYNCED
 *
 * A newer Welcome (by incarnation, then number) restarts from any state; an older one is ignored. Messages from
 * a deposed leader are harmless because (inc, idx) orders them. A heartbeat response whose version differs from
 * the stored one triggers a full resync.
 */
#include "agent/session/session.h"

#include <errno.h>
#include <inttypes.h>

#include "agent/session/internal.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

/* ---- sending ---- */

static void send_hellos(struct asession *s) {
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++) {
        struct link *l = &s->links[i];
        if (l->stream && l->hello_due) l->hello_due = !session_send_hello(l);
    }
}

static void on_status_timer(void *ctx) {
    struct asession *s = ctx;
    s->status_due = true;
    session__send_pending_messages(s);
}

static void schedule_status(struct asession *s) {
    if (!timer_active(&s->status))
        timer_start(&s->status, s->core->loop, SESSION_BATCH_MS, on_status_timer, s);
}

void session__send_pending_messages(struct asession *s) {
    if (s->closing) return;
    send_hellos(s);
    if (s->stage < S_WELCOMED) return;
    /* The report must include any assignment of the previous session that is being written. */
    if (s->report_due && !s->sets.storing) {
        s->report_due = !session_send_report(s);
        asession_heartbeat(s); /* before the node is up */
    }
    if (s->report_due || s->stage < S_REPORTED) return;
    if (s->resync_due) s->resync_due = !session_send_resync(s);
    if (s->status_due) s->status_due = !session_send_statuses(s);
    /* The remaining statuses were rate limited. */
    if (!s->status_due && !list_empty(&s->untold)) schedule_status(s);
    if (s->applied_due && s->stage == S_SYNCED) s->applied_due = !session_send_applied(s);
}

/* Running and final states are urgent; other states are soon superseded. "starting" is urgent for an attached
 * container, which starts only after its client has seen that state. */
static bool is_status_urgent(const struct task *t) {
    if (t->state != TASK_STARTING) return t->state == TASK_RUNNING || t->state >= TASK_FINAL;
    const Orlop__OneOff *oneoff = t->st->spec->spec->oneoff;
    return (oneoff && oneoff->attached) || t->st->orders.client != ORLOP__CLIENT__CLIENT_NONE;
}

/* An urgent status is sent right after this loop iteration. The scheduler batches those that
 * arrive while it commits. */
void asession_queue_task_status(struct asession *s, struct task *t) {
    if (!t->st) return; /* a stray container has no assignment */
    if (list_empty(&t->parts.untold)) list_add_tail(&s->untold, &t->parts.untold);
    if (s->closing) return;
    if (is_status_urgent(t))
        timer_start(&s->status, s->core->loop, 0, on_status_timer, s);
    else
        schedule_status(s);
}

void asession_applied(struct asession *s, uint64_t idx) {
    s->applied_idx = idx;
    s->applied_due = true;
    session__send_pending_messages(s);
    session__open_due_streams(s);
}

void asession_heartbeat(struct asession *s) {
    if (s && s->stage >= S_REPORTED) session_send_heartbeat(s);
}

static void on_heartbeat(void *ctx) {
    asession_heartbeat(ctx);
    host_scan_poll_cdi_and_endpoint(ctx);
}

void asession_open_due_streams(struct asession *s) {
    if (s) session__open_due_streams(s);
}

/* ---- receiving ---- */

void session__free_received_message(struct down *d) {
    arena_fini(&d->arena);
    mem_free(d);
}

static void reset_session(struct asession *s) {
    s->stage = S_DOWN;
    s->leader = NULL;
    s->inc = s->number = 0;
    s->report_due = s->resync_due = false;
    assignments_clear_queue(s);
}

void session__on_leader_lost(struct asession *s) {
    reset_session(s);
    if (!s->closing) session__reopen_superseded_streams(s);
}

static void on_incarnation_stored(void *ctx) {
    struct asession *s = ctx;
    bool newer = s->inc != astore_info(s->core->store)->inc; /* still being written */
    if (s->closing || s->stage != S_WELCOMED || newer) return;
    s->report_due = true;
    session__send_pending_messages(s);
}

static bool is_newer_welcome(const struct asession *s, const Orlop__Welcome *w) {
    if (!s->leader) return true;
    return w->inc != s->inc ? w->inc > s->inc : w->session > s->number;
}

static void follow_leader(struct asession *s, struct link *l, const Orlop__Welcome *w) {
    struct link *old = s->leader;
    reset_session(s);
    if (old && old != l && old->stream) bus_cancel(old->stream);
    /* Log indexes of different incarnations are not comparable. */
    if (w->inc != astore_info(s->core->store)->inc) s->applied_idx = 0;
    s->leader = l;
    s->inc = w->inc;
    s->number = w->session;
    s->images_told = 0;
    s->stage = S_WELCOMED;
    log_info("session.welcome", "inc=%" PRIu64 " session=%" PRIu64 " node=%s", w->inc, w->session,
             w->node);
}

static void on_welcome(struct link *l, const Orlop__Welcome *w) {
    struct asession *s = l->session;
    const struct astore_info *i = astore_info(s->core->store);
    struct err err = {0};
    if (s->leader == l || w->inc < i->inc) {
        bus_fail(l->stream, -EPROTO, "incarnation %" PRIu64 " is stale: this node is in %" PRIu64,
                 w->inc, i->inc);
        return;
    }
    l->passed_over = !is_newer_welcome(s, w);
    if (l->passed_over) return;
    follow_leader(s, l, w);
    if (w->inc == i->inc) {
        on_incarnation_stored(s);
        return;
    }
    int r = astore_stage_inc(s->core->store, w->inc, &err); /* must be durable before the report */
    if (r == 0) r = writer_kick(s->core->writer, on_incarnation_stored, s);
    if (r < 0) core_fatal("cannot store the incarnation", r);
}

static void on_heartbeat_response(struct asession *s, const Orlop__HeartbeatAnswer *h) {
    bool known = h->n <= s->n_heartbeat && s->n_heartbeat - h->n < SESSION__SENT;
    /* Renew the lease only once synced: stale assignments may include tasks that now run on another
     * node. */
    if (s->ops->answered && s->stage == S_SYNCED && !h->unleased && known) {
        s->ops->answered(s->ctx, s->sent_ms[h->n % SESSION__SENT], h->fence);
        s->leased = h->fence;
    }
    if (s->ops->tenants && h->tenants) s->ops->tenants(s->ctx);
    uint64_t idx = astore_info(s->core->store)->idx;
    bool busy = s->sets.storing || !list_empty(&s->sets.waiting) || s->stage != S_SYNCED;
    if (busy || h->n != s->n_heartbeat) return;
    if (h->last_idx <= idx) return; /* lower: an assignment overtook this response */
    s->resync_due = true;
    session__send_pending_messages(s);
}

static void on_statuses_committed(struct asession *s, const Orlop__Committed *c) {
    for (size_t i = 0; i < c->n_tasks; i++)
        core_event(s->core, &(struct rec_event){.kind = REC_EV_COMMITTED,
                                                .task = c->tasks[i]->task,
                                                .boot = c->tasks[i]->boot,
                                                .attempt = c->tasks[i]->attempt,
                                                .state = c->tasks[i]->state,
                                                .gone = c->tasks[i]->gone});
}

/* Welcome starts a session, and Members is valid from any scheduler. Other messages must belong to
 * the current session. */
static bool is_for_session(const struct link *l, const Orlop__AgentDown *d) {
    const struct asession *s = l->session;
    if (d->what_case == ORLOP__AGENT_DOWN__WHAT_WELCOME ||
        d->what_case == ORLOP__AGENT_DOWN__WHAT_MEMBERS)
        return true;
    return s->leader == l && d->session == s->number && d->inc == astore_info(s->core->store)->inc;
}

void session__receive(struct link *l, struct down *d) {
    struct asession *s = l->session;
    const Orlop__AgentDown *m = d->message;
    switch (is_for_session(l, m) ? m->what_case : ORLOP__AGENT_DOWN__WHAT__NOT_SET) {
    case ORLOP__AGENT_DOWN__WHAT_WELCOME:
        on_welcome(l, m->welcome);
        break;
    case ORLOP__AGENT_DOWN__WHAT_ANSWER:
        on_heartbeat_response(s, m->answer);
        break;
    case ORLOP__AGENT_DOWN__WHAT_COMMITTED:
        on_statuses_committed(s, m->committed);
        break;
    case ORLOP__AGENT_DOWN__WHAT_WANTED:
        assignments_receive(s, d);
        return;
    case ORLOP__AGENT_DOWN__WHAT_MEMBERS:
        if (s->ops->members) s->ops->members(s->ctx, m->members);
        break;
    case ORLOP__AGENT_DOWN__WHAT__NOT_SET:
    case _ORLOP__AGENT_DOWN__WHAT__CASE_IS_INT_SIZE:
        break; /* from another session or a newer release */
    }
    session__free_received_message(d);
}

struct bus_conn *asession_leader_conn(const struct asession *s) {
    return s && s->leader ? s->leader->conn : NULL;
}

/* --- lifetime --------------------------------------------------------------------------------- */

int asession_new(struct core *core, struct aview *view, struct afirewall *firewall,
                 const struct asession_ops *ops, void *ctx, struct asession **ret) {
    struct asession *s = mem_zalloc(sizeof *s);
    if (!s) return -ENOMEM;
    s->core = core;
    s->view = view;
    s->firewall = firewall;
    s->ops = ops;
    s->ctx = ctx;
    host_scan_initial_network_and_devices(s);
    list_init(&s->untold);
    list_init(&s->sets.waiting);
    s->refs = 1;
    timer_repeat(&s->heartbeat, s->core->loop, SESSION_HEARTBEAT_MS, SESSION_HEARTBEAT_MS,
                 on_heartbeat, s);
    *ret = s;
    return 0;
}

void session__unref(struct asession *s) {
    if (--s->refs == 0) mem_free(s);
}

void asession_close(struct asession *s) {
    if (!s || s->closing) return;
    s->closing = true;
    assignments_clear_queue(s);
    session__cancel_scheduler_streams(s);
    timer_stop(&s->heartbeat);
    timer_stop(&s->status);
    timer_stop(&s->reopen);
    timer_stop(&s->sets.trim);
    session__unref(s);
}
