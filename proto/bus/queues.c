// SPDX-License-Identifier: Apache-2.0
/* Send queue limits for accepted connections. Dialed connections are few and individually limited.
 * Connections of followers, node sessions and HTTP workers carry many clients, so closing one affects them all. They
 * have a separate budget, and responses are rejected long before it is exhausted. */
#include <errno.h>

#include "internal.h"

static bool carries_many_clients(const struct bus_conn *c) {
    return c->urgent || c->peer.role == ROLE_SCHEDULER || c->listener->vouched;
}

static bool has_queued_data(const struct bus_conn *c) {
    return c->listener && c->state == CONN_UP && wire_queued(c->wire) > 0;
}

static size_t send_buffer_bytes(const struct bus_conn *c) {
    return has_queued_data(c) ? c->wire->out.cap + c->wire->pending.cap : 0;
}

static size_t total_send_buffer_bytes(const struct bus *b, bool shared) {
    size_t held = 0;
    list_each_entry (const struct bus_conn, c, &b->conns, link)
        if (has_queued_data(c) && carries_many_clients(c) == shared) held += send_buffer_bytes(c);
    return held;
}

bool queues__can_queue_response(const struct bus_conn *c, size_t len) {
    if (!c->listener || len <= ERR_TEXT_MAX) return true;
    if (len <= ANSWER_LARGE) return bus_conn_queued(c) + len <= ANSWERS_QUEUE;
    if (bus_conn_queued(c) + len > ANSWERS_LARGE_QUEUE) return false;
    return !carries_many_clients(c) || c->bus->pool.held <= SHARED_BYTES / 2 ||
           total_send_buffer_bytes(c->bus, true) <= SHARED_BYTES / 2;
}

/* One client request may fan out to every node. This limit is higher than the one for responses, so
 * unread responses cannot block requests. */
bool queues__can_queue_request(const struct bus_conn *c, size_t len) {
    enum { LIMIT = SHARED_BYTES - SHARED_BYTES / 4 };
    if (!c->listener || len <= ERR_TEXT_MAX || !carries_many_clients(c)) return true;
    return c->bus->pool.held <= LIMIT || total_send_buffer_bytes(c->bus, true) <= LIMIT;
}

static void sum_send_buffers_per_peer(const struct bus *b) {
    list_each_entry (const struct bus_conn, c, &b->conns, link)
        if (c->group) c->group->held = 0;
    list_each_entry (const struct bus_conn, c, &b->conns, link)
        if (c->group) c->group->held += send_buffer_bytes(c);
}

/* The highest rank is evicted first. 3: a peer that fills the budget through many connections, even
 * if each one reads. 2: other named peers. 1: administrators, schedulers and unnamed peers. 0:
 * short queues, which would free almost nothing. */
static int eviction_rank(const struct bus_conn *c) {
    if (!peer__is_trusted(c) && c->group->held - send_buffer_bytes(c) > NAME_QUEUE_MAX) return 3;
    if (wire_queued(c->wire) <= ANSWER_LARGE) return 0;
    return *c->peer.name && c->peer.role != ROLE_ADMIN && c->peer.role != ROLE_SCHEDULER ? 2 : 1;
}

/* Within a rank, the connection that has been stalled longest is evicted first, regardless of queue
 * length. */
static bool is_evicted_before(const struct bus_conn *c, const struct bus_conn *other) {
    if (eviction_rank(c) != eviction_rank(other)) return eviction_rank(c) > eviction_rank(other);
    if (c->moved_at != other->moved_at) return c->moved_at < other->moved_at;
    return wire_queued(c->wire) > wire_queued(other->wire);
}

/* A node that grants flow-control credit without reading could hold enough memory to get other
 * peers' responses rejected, yet avoid eviction. Traffic from other peers alone cannot grow its
 * buffer beyond BUS_QUEUE_BYTES. */
static void close_stalled_nodes(struct bus *b) {
    enum { LIMIT = BUS_QUEUE_BYTES + NAME_QUEUE_MAX };
    if (b->pool.held <= LIMIT) return;
    sum_send_buffers_per_peer(b);
    list_each_entry (struct bus_conn, c, &b->conns, link) {
        if (has_queued_data(c) && carries_many_clients(c) && !peer__is_trusted(c) &&
            c->group->held > LIMIT)
            conn__break(c, -EBUSY, "the peer is not reading, and %d MiB are queued for it",
                        LIMIT >> 20);
    }
}

void queues__close_slow_readers(struct bus *b) {
    close_stalled_nodes(b);
    while (b->pool.held > BUS_QUEUE_BYTES) {
        bool shared = total_send_buffer_bytes(b, true) > SHARED_BYTES;
        struct bus_conn *first = NULL;
        if (!shared && total_send_buffer_bytes(b, false) <= BUS_QUEUE_BYTES) return;
        sum_send_buffers_per_peer(b);
        list_each_entry (struct bus_conn, c, &b->conns, link) {
            if (has_queued_data(c) && carries_many_clients(c) == shared &&
                (!first || is_evicted_before(c, first)))
                first = c;
        }
        if (!first) return;
        conn__break(first, -EBUSY, "the peer is not reading, and %d MiB are queued in total",
                    (shared ? SHARED_BYTES : BUS_QUEUE_BYTES) >> 20);
    }
}
