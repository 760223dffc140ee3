// SPDX-License-Identifier: Apache-2.0
/* One agent's session and its outgoing messages. The stages are:
 * HELLO -> (Hello received; waits for leadership) REGISTER -> (NodeRegister applied) WELCOMED
 * -> (Report received) SYNCING -> (NodeSync applied) SYNCED, which sends a full Wanted, then deltas.
 * A closed stream, a newer session or an invalid message ends it. It is freed when no proposal refers to it. */
#ifndef ORLOP_SCHEDULER_SESSION_SESSION_H
#define ORLOP_SCHEDULER_SESSION_SESSION_H

#include "agent_state.h"
#include "proto/base/list.h"
#include "view.h"

enum { SESSION_BATCH_BYTES = 32 << 20 }; /* of statuses */

enum session_stage {
    SESSION_HELLO = 1,
    SESSION_REGISTER,
    SESSION_WELCOMED,
    SESSION_SYNCING,
    SESSION_SYNCED,
};

/* Statuses waiting to be logged: the newest of each task. */
struct session_batch {
    struct arena arena;
    struct map index; /* task -> 1 + its index in LIST */
    Orlop__TaskStatus **list;
    size_t n, cap;
};

/* Receives the agent's message M, which is borrowed. */
typedef void (*session_message_cb)(struct session *s, const Orlop__AgentUp *m);

struct session {
    struct list link;
    session_message_cb said; /* handles incoming messages */
    struct agents *agents;
    struct agent *agent;       /* NULL before Hello */
    struct bus_stream *stream; /* NULL: closed */
    enum session_stage stage;
    unsigned refs; /* proposals in the log, and the stream */
    uint64_t number;
    struct arena hello_arena;
    Orlop__Hello *hello;

    uint64_t sent_idx;    /* log index of the last update sent */
    uint64_t checked_idx; /* nothing for this node between sent_idx and here */
    uint64_t acked_idx;
    uint64_t sync_idx; /* of its NodeSync, which the node must apply to be up */
    int64_t synced_ms;
    bool want_full, up_proposed, leased_proposed;
    bool volumes_asked, volumes_proposed; /* volumes.h */
    struct bus_stream *volumes;           /* the pending volume query, or NULL */
    struct map unrecorded_copies; /* volume -> when the node has first reported it; volumes.h */
    struct view_sent sent;
    struct list out;          /* struct view_part: packed AgentDown messages */
    struct view_part *answer; /* to the newest heartbeat; sent before OUT */
    enum view_news news;      /* changes after checked_idx, as of news_idx */
    uint64_t news_idx;
    unsigned n_ahead; /* updates since it caught up or sent a heartbeat: push.h */
    int64_t pushed_ms;

    struct session_batch pending;
    bool batch_in_flight;
};

void session_new(struct agents *a, struct bus_stream *stream, session_message_cb said);
/* The kind of changes in its next update; none while the previous one is still queued. */
enum view_news session_news(struct session *s);
void session_push(struct session *s);         /* sends that update */
void session_send_members(struct session *s); /* sends the scheduler list */
/* Ends the session with an error. The agent reconnects. */
void session_fail(struct session *s, int code, const char *why);

void session_fail_all(struct agents *a); /* agents reconnect to the leader */
/* Like agents_within_rate, but ends the session when it returns false. */
bool session_within_rate(struct session *s, enum agents_share what, size_t len);
void session_unref(struct session *s);
/* The index up to which the node has applied all changes that concern it. */
uint64_t session_acked_idx(const struct session *s);
bool session_over(const struct session *s);
void session_send(struct session *s, Orlop__AgentDown *m);
void session_batch_fini(struct session_batch *b);

#endif
