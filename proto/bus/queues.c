// SPDX-License-Identifier: Apache-2.0
/* Send queue limits for accepted connections. Dialed connections are few and individually limited.
 * Connections of followers, node sessions and HTTP workers carry many clients, so closing one affects them all. They
 * have a separate budget, and responses are rejected long before it is exhausted. */
#include <errno.h>

#include "internal.h"

static bool is_shared(const struct bus_conn *c) {
    return c->urgent || c->peer.role == ROLE_SCHEDULER || c->listener->vouched;
}

static bool waits(const struct bus_conn *c) {
    return c->listener && c->state == CONN_UP && wire_queued(c->wire) > 0;
}

static size_t held_by(const struct bus_conn *c) {
    return waits(c) ? c->wire->out.cap + c->wire->pending.cap : 0;
}

static size_t held_by_all(const struct bus *b, bool shared) {
    size_t held = 0;
    list_each (at, &b->conns) {
        const struct bus_conn *c = list_entry(at, struct bus_conn, link);
        if (waits(c) && is_shared(c) == shared) held += held_by(c);
    }
    return held;
}

bool queues__take_answer(const struct bus_conn *c, size_t len) {
    if (!c->listener || len <= ERR_TEXT_MAX) return true;
    if (len <= ANSWER_LARGE) return bus_conn_queued(c) + len <= ANSWERS_QUEUE;
    if (bus_conn_queued(c) + len > ANSWERS_LARGE_QUEUE) return false;
    return !is_shared(c) || c->bus->pool.held <= SHARED_BYTES / 2 ||
           held_by_all(c->bus, true) <= SHARED_BYTES / 2;
}

/* One client's request may go to every node. Answers alone do not come so far, so who leaves them unread stops no request. */
bool queues__take_request(const struct bus_conn *c, size_t len) {
    enum { MOST = SHARED_BYTES - SHARED_BYTES / 4 };
    if (!c->listener || len <= ERR_TEXT_MAX || !is_shared(c)) return true;
    return c->bus->pool.held <= MOST || held_by_all(c->bus, true) <= MOST;
}

static void count_by_name(const struct bus *b) {
    list_each (at, &b->conns) {
        const struct bus_conn *c = list_entry(at, struct bus_conn, link);
        if (c->group) c->group->held = 0;
    }
    list_each (at, &b->conns) {
        const struct bus_conn *c = list_entry(at, struct bus_conn, link);
        if (c->group) c->group->held += held_by(c);
    }
}

/* Who fills the room by many connections goes first, however well each of them reads. To end one that holds next to nothing
 * frees next to nothing; and administrators are the last to go. */
static int rank_of(const struct bus_conn *c) {
    if (!peer__is_trusted(c) && c->group->held - held_by(c) > NAME_QUEUE_MAX) return 3;
    if (wire_queued(c->wire) <= ANSWER_LARGE) return 0;
    return *c->peer.name && c->peer.role != ROLE_ADMIN && c->peer.role != ROLE_SCHEDULER ? 2 : 1;
}

/* Then who has read nothing for longest: one that reads, be its queue the longest of all, stays. */
static bool goes_before(const struct bus_conn *c, const struct bus_conn *other) {
    if (rank_of(c) != rank_of(other)) return rank_of(c) > rank_of(other);
    if (c->moved_at != other->moved_at) return c->moved_at < other->moved_at;
    return wire_queued(c->wire) > wire_queued(other->wire);
}

/* A node that gives credit for what it has not read could keep so much that others' answers are refused, and stay. Nothing
 * that others send it makes a buffer larger than BUS_QUEUE_BYTES. */
static void end_hoarders(struct bus *b) {
    enum { MOST = BUS_QUEUE_BYTES + NAME_QUEUE_MAX };
    if (b->pool.held <= MOST) return;
    count_by_name(b);
    list_each (at, &b->conns) {
        struct bus_conn *c = list_entry(at, struct bus_conn, link);
        if (waits(c) && is_shared(c) && !peer__is_trusted(c) && c->group->held > MOST)
            conn__break(c, -EBUSY, "the peer is not reading, and %d MiB are queued for it",
                        MOST >> 20);
    }
}

void queues__keep_bounded(struct bus *b) {
    end_hoarders(b);
    while (b->pool.held > BUS_QUEUE_BYTES) {
        bool shared = held_by_all(b, true) > SHARED_BYTES;
        struct bus_conn *first = NULL;
        if (!shared && held_by_all(b, false) <= BUS_QUEUE_BYTES) return;
        count_by_name(b);
        list_each (at, &b->conns) {
            struct bus_conn *c = list_entry(at, struct bus_conn, link);
            if (waits(c) && is_shared(c) == shared && (!first || goes_before(c, first))) first = c;
        }
        if (!first) return;
        conn__break(first, -EBUSY, "the peer is not reading, and %d MiB are queued in total",
                    (shared ? SHARED_BYTES : BUS_QUEUE_BYTES) >> 20);
    }
}
