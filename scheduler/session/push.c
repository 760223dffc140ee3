// SPDX-License-Identifier: Apache-2.0
#include "push.h"

#include "session.h"

enum { LONG_SET = PUSH_SHORT_SETS / PUSH_SETS };

struct turn {
    int64_t now_ms;
    size_t work, unsent_bytes; /* work: in short sets */
    struct list served;
};

static size_t unsent_bytes(const struct session *s, int64_t now_ms) {
    bool counts = s->n_ahead && s->stream && now_ms - s->pushed_ms < PUSH_UNSENT_MS;
    return counts ? bus_conn_queued(bus_stream_conn(s->stream)) : 0;
}

static bool is_push_due(struct session *s, enum view_news least) {
    if (s->n_ahead >= PUSH_AHEAD && !s->want_full) return false;
    enum view_news news = session_news(s);
    return news >= least && (news == VIEW_NEWS_OWN || !s->n_ahead);
}

/* Pushes to sessions whose changes rank at least LEAST, within 1/PART of this iteration's budget.
 * Returns true if more sessions are due. */
static bool push_to_sessions(struct agents *a, struct turn *t, enum view_news least, size_t part) {
    list_each_safe (it, &a->sessions) {
        struct session *s = list_entry(it, struct session, link);
        if (!is_push_due(s, least)) continue;
        if (t->work >= PUSH_SHORT_SETS / part || t->unsent_bytes >= PUSH_UNSENT_BYTES / part)
            return true;
        list_del(it);
        list_add_tail(&t->served, it);
        bool own = session_news(s) == VIEW_NEWS_OWN;
        s->pushed_ms = t->now_ms;
        session_push(s);
        size_t bytes = unsent_bytes(s, t->now_ms);
        t->work += own || bytes > PUSH_SHORT_BYTES ? LONG_SET : 1;
        t->unsent_bytes += bytes;
    }
    return false;
}

/* An entry often causes a plan, as when a started task lets its dependents start. One update for both saves each node a disk
 * sync and an nftables transaction, behind which the second update would queue. */
static bool waits_for_plan(struct agents *a, int64_t now_ms) {
    if (a->round_ms) return a->sched->planning && now_ms < a->round_ms;
    a->round_ms = now_ms + PUSH_COMMIT_MS;
    sched__wake_loop(a->sched); /* the plan may be empty */
    return true;
}

bool push_send_due_updates(struct agents *a, int64_t now_ms, bool plans) {
    struct turn t = {.now_ms = now_ms};
    enum view_news most = VIEW_NEWS_NONE;
    size_t n = 0;
    list_init(&t.served);
    /* This runs after every response from a node, so the usual case scans the sessions only
     * once. */
    list_each_entry (struct session, s, &a->sessions, link) {
        t.unsent_bytes += unsent_bytes(s, now_ms);
        if (most != VIEW_NEWS_OWN && is_push_due(s, most + 1)) most = session_news(s);
        n++;
    }
    if (plans && n <= PUSH_SETS && most != VIEW_NEWS_NONE && waits_for_plan(a, now_ms)) return true;
    if (!a->round_ms) a->round_ms = now_ms + PUSH_PLANS_MS;
    if (!plans || n <= PUSH_SETS) a->round_ms = now_ms;
    /* Nodes whose own tasks changed get half of the budget first, so the others cannot starve. */
    if (most == VIEW_NEWS_OWN) (void) push_to_sessions(a, &t, VIEW_NEWS_OWN, 2);
    if (now_ms < a->round_ms) t.work = PUSH_SHORT_SETS;
    bool more = most != VIEW_NEWS_NONE && push_to_sessions(a, &t, VIEW_NEWS_OTHERS, 1);
    if (!more) a->round_ms = 0;
    list_move_all(&a->sessions, &t.served);
    return more;
}
