// SPDX-License-Identifier: Apache-2.0
#include "session.h"

#include <errno.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/rows.h"
#include "view.h"

enum { UP_BUDGET_BYTES = 32 << 20 }; /* one decoded AgentUp */
enum { SILENT_MAX = 8 };             /* sessions of one node before their Hello */

/* --- life ------------------------------------------------------------------------------------ */

void session_batch_fini(struct session_batch *b) {
    map_fini(&b->index);
    mem_free(b->list);
    arena_fini(&b->arena);
    *b = (struct session_batch){0};
    arena_init(&b->arena, SESSION_BATCH_BYTES);
}

void session_unref(struct session *s) {
    if (--s->refs) return;
    session_batch_fini(&s->pending);
    view_free_parts(&s->out);
    mem_free(s->answer);
    view_sent_fini(&s->sent);
    rows_fini(&s->unrecorded_copies, mem_free);
    arena_fini(&s->hello_arena);
    mem_free(s);
}

uint64_t session_acked_idx(const struct session *s) {
    uint64_t before = s->agent->acked_idx;
    if (s->stage != SESSION_SYNCED) return before;
    /* Between what it was sent and here there was nothing for it. */
    uint64_t idx = s->acked_idx >= s->sent_idx ? s->checked_idx : s->acked_idx;
    return idx > before ? idx : before;
}

/* Not the node's session any more; its stream may still be about to close. */
static void detach(struct session *s) {
    list_del(&s->link);
    if (s->volumes) bus_cancel(s->volumes); /* unanswered, it would keep all of S */
    if (s->agent && s->agent->session == s) {
        s->agent->acked_idx = session_acked_idx(s);
        s->agent->session = NULL;
    }
    s->agent = NULL;
}

static void closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct session *s = ctx;
    (void) stream;
    if (s->agent) log_info("session.closed", "node=\"%s\" why=\"%s\"", s->agent->name, err->text);
    detach(s);
    s->stream = NULL;
    session_unref(s);
}

void session_fail(struct session *s, int code, const char *why) {
    detach(s);
    if (s->stream) bus_fail(s->stream, code, "%s", why);
}

void session_fail_all(struct agents *a) {
    list_each_safe (it, &a->sessions)
        session_fail(list_entry(it, struct session, link), -EAGAIN, "the leader has changed");
}

bool session_over(const struct session *s) {
    return !s->stream || !s->agent;
}

/* --- sending --------------------------------------------------------------------------------- */

/* True: P has gone, and is freed. */
static bool hand_over(struct session *s, struct view_part *p) {
    bool ended = list_empty(&s->link); /* one that waits for a leader has no agent either */
    int r = ended ? -EAGAIN : bus_send(s->stream, p->data, p->len);
    if (r < 0 && r != -EAGAIN) session_fail(s, r, "a message to the node cannot be sent");
    if (r < 0) return false;
    list_del(&p->link);
    mem_free(p);
    return true;
}

static void pump(struct session *s) {
    if (s->answer && !hand_over(s, s->answer)) return;
    s->answer = NULL;
    while (!list_empty(&s->out) && hand_over(s, list_entry(s->out.next, struct view_part, link))) {
    }
}

static void writable(void *ctx, struct bus_stream *stream) {
    (void) stream;
    struct session *s = ctx;
    pump(s);
    sched__wake_loop(s->agents->sched); /* for its next set */
}

void session_send(struct session *s, Orlop__AgentDown *m) {
    m->inc = s->agents->sched->state.inc;
    m->session = s->number;
    size_t len = orlop__agent_down__get_packed_size(m);
    struct view_part *p = mem_alloc(sizeof *p + len);
    if (!p) {
        session_fail(s, -ENOMEM, "out of memory");
        return;
    }
    list_init(&p->link);
    p->len = len;
    orlop__agent_down__pack(m, p->data);
    if (m->what_case == ORLOP__AGENT_DOWN__WHAT_ANSWER) {
        mem_free(s->answer);
        s->answer = p;
    } else {
        list_add_tail(&s->out, &p->link);
    }
    pump(s);
}

/* Also by who does not lead: an agent that knows them all finds the next leader. */
void session_send_members(struct session *s) {
    const struct agents *all = s->agents;
    if (!s->stream || !s->hello || !all->members) return;
    struct arena a;
    arena_init(&a, UP_BUDGET_BYTES);
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_MEMBERS;
    m.members = (Orlop__Members *) (uintptr_t) all->members(all->members_ctx, &a);
    if (m.members && m.members->n_members) session_send(s, &m);
    arena_fini(&a);
}

enum view_news session_news(struct session *s) {
    const struct state *st = &s->agents->sched->state;
    if (session_over(s) || s->stage != SESSION_SYNCED || !list_empty(&s->out))
        return VIEW_NEWS_NONE;
    if (s->want_full) return VIEW_NEWS_OWN;
    if (s->checked_idx == st->applied_idx) return VIEW_NEWS_NONE;
    if (s->news_idx == st->applied_idx) return s->news;
    const struct node *n = state_node(st, s->agent->name);
    s->news = n ? view_news(st, n, s->checked_idx) : VIEW_NEWS_OWN; /* that it was removed */
    s->news_idx = st->applied_idx;
    if (s->news == VIEW_NEWS_NONE) s->checked_idx = st->applied_idx;
    return s->news;
}

void session_push(struct session *s) {
    const struct state *st = &s->agents->sched->state;
    ensure(session_news(s) != VIEW_NEWS_NONE);
    const struct node *n = state_node(st, s->agent->name);
    if (!n) {
        session_fail(s, -EACCES, "this node was removed from the cluster");
        return;
    }
    struct view_request r = {st,           n,        s->number,         s->want_full,  s->sent_idx,
                             s->acked_idx, &s->sent, &s->agents->views, s->checked_idx};
    bool any = false;
    int e = view_build(&r, &s->out, &any);
    if (e == -ESTALE) {
        r.full = true;
        e = view_build(&r, &s->out, &any);
    }
    if (e < 0) {
        session_fail(s, e, "out of memory");
        return;
    }
    s->want_full = false;
    s->checked_idx = st->applied_idx;
    if (!any) return;
    s->sent_idx = st->applied_idx;
    s->n_ahead++;
    pump(s);
}

/* --- messages -------------------------------------------------------------------------------- */

bool session_within_rate(struct session *s, enum agents_share what, size_t len) {
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(s->stream));
    if (agents_within_rate(s->agents, &peer, what, len)) return true;
    if (s->agent) log_warn("session.too_much", "node=\"%s\" next=\"reconnect\"", s->agent->name);
    session_fail(s, -EBUSY, "this node exceeded its message rate limit");
    return false;
}

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct session *s = ctx;
    (void) stream;
    if (!session_within_rate(s, AGENTS_SHARE_MESSAGES, len)) return;
    struct arena a;
    arena_init(&a, UP_BUDGET_BYTES);
    Orlop__AgentUp *m = arena_unpack(&a, &orlop__agent_up__descriptor, body, len);
    if (m) pb_forget_unknown(&m->base); /* nothing bounds them where they are kept */
    if (m)
        s->said(s, m);
    else
        session_fail(s, -EBADMSG, "malformed message");
    arena_fini(&a);
}

static void on_end(void *ctx, struct bus_stream *stream) {
    struct session *s = ctx;
    (void) s;
    bus_end(stream);
}

/* Of the plain node that has opened STREAM. Each turn goes through all sessions. */
static size_t count_silent(const struct agents *a, struct bus_stream *stream) {
    const struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    size_t n = 0;
    if (!agents__is_worker(a, &peer)) return 0;
    list_each (it, &a->sessions) {
        const struct session *o = list_entry(it, struct session, link);
        n += !o->hello && str_eq(bus_conn_peer(bus_stream_conn(o->stream)).name, peer.name);
    }
    return n;
}

void session_new(struct agents *a, struct bus_stream *stream, session_message_cb said) {
    static const struct bus_stream_ops ops = {on_data, on_end, writable, closed};
    if (count_silent(a, stream) >= SILENT_MAX) {
        bus_fail(stream, -EBUSY, "this node has %d sessions without a Hello", SILENT_MAX);
        return;
    }
    struct session *s = mem_zalloc(sizeof *s);
    if (!s || a->closing) {
        mem_free(s);
        bus_fail(stream, -ENOMEM, "the scheduler cannot accept a session now");
        return;
    }
    s->agents = a;
    s->said = said;
    s->stream = stream;
    s->stage = SESSION_HELLO;
    s->refs = 1;
    list_init(&s->out);
    arena_init(&s->hello_arena, UP_BUDGET_BYTES);
    arena_init(&s->pending.arena, SESSION_BATCH_BYTES);
    list_add_tail(&a->sessions, &s->link);
    bus_stream_accept(stream, &ops, s);
    bus_stream_urgent(stream);
}
