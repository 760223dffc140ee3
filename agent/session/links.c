// SPDX-License-Identifier: Apache-2.0
/* Opens a SESSION stream to each reachable scheduler. Followers keep theirs open, so a leader change needs one
 * message and no new connection. */
#include <errno.h>

#include "agent/network/view.h"
#include "agent/session/internal.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

enum { SOLE_LEADER_REOPEN_MS = 50 };

static void on_reopen(void *ctx) {
    session__open_due_streams(ctx);
}

static void schedule_stream_reopen(struct asession *s, int64_t ms) {
    if (!timer_active(&s->reopen)) timer_start(&s->reopen, s->core->loop, ms, on_reopen, s);
}

/* ---- a stream ---- */

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct link *l = ctx;
    struct down *d = core_require_alloc(mem_zalloc(sizeof *d));
    arena_init(&d->arena, SESSION__BUDGET);
    d->bytes = len;
    d->message = arena_unpack(&d->arena, &orlop__agent_down__descriptor, body, len);
    if (d->message) {
        session__receive(l, d);
        return;
    }
    session__free_received_message(d);
    bus_fail(stream, -EBADMSG, "malformed session message");
}

static void on_writable(void *ctx, struct bus_stream *) {
    session__send_pending_messages(((struct link *) ctx)->session);
}

/* A sole scheduler ends its sessions when it restores a state, and accepts new ones at once. */
static int64_t reopen_delay_ms(const struct link *l, int code) {
    size_t n = 0;
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++) n += l->session->links[i].conn != NULL;
    return n == 1 && l->session->leader == l && code == -EAGAIN ? SOLE_LEADER_REOPEN_MS
                                                                : SESSION_REOPEN_MS;
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct link *l = ctx;
    struct asession *s = l->session;
    l->stream = NULL;
    const bool is_refusal = err->code == -EEXIST || err->code == -ENOTSUP;
    const int64_t delay_ms = reopen_delay_ms(l, err->code);
    l->again_ms = clock_mono_ms() + delay_ms;
    if (s->leader == l) {
        log_warn("session.closed", "err=\"%s\" next=\"a new session\"", err->text);
        session__on_leader_lost(s);
    } else if (is_refusal && !l->refused) {
        log_warn("session.refused", "err=\"%s\" next=\"%s\"", err->text,
                 err->code == -EEXIST ? "retry until the other node is down" : "retry");
    }
    l->refused = is_refusal;
    if (s->closing)
        session__unref(s);
    else
        schedule_stream_reopen(s, delay_ms);
}

static const struct bus_stream_ops stream_ops = {
    .data = on_data, .writable = on_writable, .closed = on_closed};

/* A store that has never received a Welcome does not know the containers that may still run here.
 * Those strays are stopped before the agent sends Hello. */
static bool is_ready_to_register(const struct asession *s) {
    const struct core *core = s->core;
    const struct astore_info *i = astore_info(core->store);
    if (i->idx && aview_applied_idx(s->view) != i->idx) return false;
    return i->inc || (core->rec.keeper_up && rec_strays(&core->rec) == 0);
}

static void open_session_stream(struct link *l, int64_t now_ms) {
    if (bus_request(l->conn, ORLOP__METHOD__SESSION, NULL, 0, &stream_ops, l, &l->stream) < 0) {
        l->again_ms = now_ms + SESSION_REOPEN_MS;
        return;
    }
    bus_stream_urgent(l->stream);
    l->hello_due = true;
    l->passed_over = false;
}

void session__open_due_streams(struct asession *s) {
    if (s->closing || !is_ready_to_register(s)) return;
    int64_t now_ms = clock_mono_ms(), next_ms = INT64_MAX;
    bool opened = false;
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++) {
        struct link *l = &s->links[i];
        if (!l->conn || l->stream) continue;
        if (l->again_ms <= now_ms) open_session_stream(l, now_ms);
        opened = opened || l->stream;
        if (!l->stream && l->again_ms < next_ms) next_ms = l->again_ms;
    }
    if (next_ms != INT64_MAX) schedule_stream_reopen(s, next_ms - now_ms);
    if (opened) session__send_pending_messages(s);
}

void session__reopen_superseded_streams(struct asession *s) {
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++)
        if (s->links[i].stream && s->links[i].passed_over) bus_cancel(s->links[i].stream);
}

/* ---- connections ---- */

static struct link *find_link_by_conn(struct asession *s, const struct bus_conn *c) {
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++)
        if (s->links[i].conn == c) return &s->links[i];
    return NULL;
}

/* A connection can go down before its stream closes, so a link is unused only without both. */
static struct link *find_unused_link(struct asession *s) {
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++)
        if (!s->links[i].conn && !s->links[i].stream) return &s->links[i];
    return NULL;
}

void asession_conn_up(struct asession *s, struct bus_conn *c) {
    struct link *l = find_unused_link(s);
    if (!l) {
        log_warn("session.links", "err=\"more than %d schedulers\"", SESSION_LINKS_MAX);
        return;
    }
    *l = (struct link){.session = s, .conn = c};
    session__open_due_streams(s);
}

void asession_conn_down(struct asession *s, struct bus_conn *c) {
    struct link *l = find_link_by_conn(s, c);
    if (l) l->conn = NULL;
}

void session__cancel_scheduler_streams(struct asession *s) {
    for (size_t i = 0; i < SESSION_LINKS_MAX; i++) {
        if (!s->links[i].stream) continue;
        s->refs++;
        bus_cancel(s->links[i].stream);
    }
}
