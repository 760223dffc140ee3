// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/session.h - one agent's session: its life, and messages on their way. What the agent says goes by
 * dispatch.c to hello.c, status.c and beat.c.
 *
 *   HELLO --Hello--> (not leading: waits) REGISTER --NodeRegister applied--> WELCOMED --Report-->
 *   SYNCING --NodeSync applied--> SYNCED: Wanted full, then deltas
 *   any state --stream closed, newer session, bad message--> over; freed when no proposal refers
 *   to it
 */
#ifndef ORLOP_SCHEDULER_SESSION_SESSION_H
#define ORLOP_SCHEDULER_SESSION_SESSION_H

#include "heard.h"
#include "runtime/base/list.h"
#include "view.h"

enum { SESSION_BATCH_BYTES = 32 << 20 }; /* of statuses */

enum session_stage {
    SESSION_HELLO = 1,
    SESSION_REGISTER,
    SESSION_WELCOMED,
    SESSION_SYNCING,
    SESSION_SYNCED,
};

/* Statuses on their way into the log, the newest of each task. */
struct session_batch {
    struct arena arena;
    struct map index; /* task -> 1 + its place in LIST */
    Orlop__TaskStatus **list;
    size_t n, cap;
};

/* The agent has said M, which is borrowed. */
typedef void (*session_said_cb)(struct session *s, const Orlop__AgentUp *m);

struct session {
    struct list link;
    session_said_cb said;
    struct agents *agents;
    struct agent *agent;       /* NULL before Hello */
    struct bus_stream *stream; /* NULL: over */
    enum session_stage stage;
    unsigned refs; /* proposals in the log, and the stream */
    uint64_t number;
    struct arena hello_arena;
    Orlop__Hello *hello;

    uint64_t sent_idx;    /* of the newest Wanted sent */
    uint64_t checked_idx; /* nothing for this node between sent_idx and here */
    uint64_t acked_idx;
    uint64_t sync_idx; /* its NodeSync: applied by the node = may be up */
    int64_t synced_ms;
    bool want_full, up_proposed, leased_proposed;
    bool volumes_asked;         /* volumes.h */
    struct bus_stream *volumes; /* that question; NULL: it is over */
    struct view_sent sent;
    struct list out;          /* struct view_part: packed AgentDown messages */
    struct view_part *answer; /* to the newest heartbeat: it goes before them */
    enum view_news news;      /* behind checked_idx, as of news_idx */
    uint64_t news_idx;
    unsigned n_ahead; /* sets since it had applied all, or since its last heartbeat: rounds.h */
    int64_t pushed_ms;

    struct session_batch pending;
    bool batch_in_flight;
};

void session_new(struct agents *a, struct bus_stream *stream, session_said_cb said);
/* What its next set would have. Nothing, while the last one is not on its way. */
enum view_news session_news(struct session *s);
void session_push(struct session *s);         /* that set, now */
void session_tell_members(struct session *s); /* who the schedulers are */
/* End it: ERROR to the agent, which comes back. */
void session_fail(struct session *s, int code, const char *why);

void session_fail_all(struct agents *a); /* each says Hello anew, to whoever leads */
/* As agents_afford. False: it has been ended. */
bool session_affords(struct session *s, enum agents_share what, size_t len);
void session_unref(struct session *s);
/* Its node has all that was for it up to here. */
uint64_t session_acked_idx(const struct session *s);
bool session_over(const struct session *s);
void session_send(struct session *s, Orlop__AgentDown *m);
void session_batch_fini(struct session_batch *b);

#endif
