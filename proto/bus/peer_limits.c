// SPDX-License-Identifier: Apache-2.0
/* Per-peer limits of a listener, so that no peer can lock out another.
 * At the limit, a name's oldest connection is evicted; among unauthenticated peers, the oldest from the busiest
 * address. Connections with the same name share one budget of memory, streams and CPU time. */
#include <errno.h>

#include "internal.h"
#include "proto/base/mem.h"

bool peer__is_anonymous(const struct bus_conn *c) {
    bool member = *c->peer.name && !c->peer.expired && !c->disowned;
    return c->listener && c->wire && c->wire->tls && !member;
}

bool peer__is_trusted(const struct bus_conn *c) {
    if (!c->group) return true;
    return !peer__is_anonymous(c) && (c->peer.role == ROLE_SCHEDULER || c->peer.role == ROLE_ADMIN);
}

/* Anonymous peers get one frame per turn: join requests are expensive and delay members. */
unsigned peer__max_frames_per_turn(const struct bus_conn *c) {
    if (peer__is_trusted(c)) return FRAMES_PER_TURN;
    if (peer__is_anonymous(c) || c->group->n > FRAMES_PER_TURN) return 1;
    return FRAMES_PER_TURN / (unsigned) c->group->n;
}

static struct bus_group *get_or_create_peer_group(struct bus_conn *c) {
    struct bus_listener *l = c->listener;
    if (peer__is_anonymous(c)) return &l->strangers;
    struct bus_group *g = map_get(&l->members, c->peer.name);
    if (g) return g;
    g = mem_zalloc(sizeof *g);
    if (!g) return NULL;
    list_init(&g->conns);
    g->max = NAME_CONNS_MAX;
    g->of_tenant = c->peer.role == ROLE_TENANT || c->peer.role == ROLE_TENANT_VIEWER;
    if (map_set(&l->members, c->peer.name, g) == 0) return g;
    mem_free(g);
    return NULL;
}

static void update_receive_buffer_total(struct bus_conn *c, size_t bytes) {
    c->group->receiving += bytes - c->receiving; /* unsigned wraparound is intended */
    if (c->group->of_tenant) c->listener->tenants_receiving += bytes - c->receiving;
    c->receiving = bytes;
}

static void update_stream_totals(struct bus_conn *c, size_t n) {
    c->group->streams += n - c->counted_streams; /* likewise */
    if (c->group->of_tenant) c->listener->tenants_streams += n - c->counted_streams;
    c->counted_streams = n;
}

void peer__update_stream_count(struct bus_conn *c) {
    if (c->group) update_stream_totals(c, c->streams.n);
}

/* A stream counts even after the response, until the client closes it, which it may never do. */
bool peer__may_open_stream(const struct bus_conn *c) {
    const struct bus_group *g = c->group;
    if (peer__is_trusted(c)) return c->streams.n < BUS_STREAMS_MAX;
    if (peer__is_anonymous(c)) return c->streams.n < STREAMS_FEW;
    if (!g->of_tenant) return g->streams < BUS_STREAMS_MAX;
    bool crowded = c->listener->tenants_streams >= STREAMS_TENANTS;
    return g->streams < (crowded ? STREAMS_FEW : STREAMS_USER);
}

void peer__release(struct bus_conn *c) {
    struct bus_group *g = c->group;
    if (!g) return;
    update_receive_buffer_total(c, 0);
    update_stream_totals(c, 0);
    c->listener->tenants_conns -= g->of_tenant;
    list_del(&c->place);
    c->group = NULL;
    if (--g->n == 0 && g != &c->listener->strangers)
        mem_free(map_del(&c->listener->members, c->peer.name));
}

void peer__evict(struct bus_conn *c, const char *why) {
    peer__release(c);
    conn__break(c, -EBUSY, "%s", why);
}

/* Returns the tenant user with the most buffered bytes if BY_BYTES, otherwise with the most
 * connections. */
static struct bus_group *largest_tenant_group(const struct bus_listener *l, bool by_bytes) {
    struct bus_group *largest = NULL;
    map_each (struct bus_group, g, &l->members) {
        if (g->of_tenant &&
            (!largest || (by_bytes ? g->receiving > largest->receiving : g->n > largest->n)))
            largest = g;
    }
    return largest;
}

/* Evicts G's oldest connection that holds a large receive buffer. */
static void evict_oldest_receiver(struct bus_group *g) {
    list_each_entry (struct bus_conn, c, &g->conns, place) {
        if (!c->receiving) continue;
        peer__evict(c, "too many concurrent large requests");
        return;
    }
}

void peer__account_rx(struct bus_conn *c) {
    struct bus_listener *l = c->listener;
    if (peer__is_trusted(c)) return;
    size_t bytes = c->wire->rx.cap + c->wire->tls->in.cap; /* groups imply TLS */
    update_receive_buffer_total(c, bytes > RECEIVING_SMALL ? bytes : 0);
    while (c->group && c->group->receiving > RECEIVING_ONE_MAX) evict_oldest_receiver(c->group);
    struct bus_group *largest = l->tenants_receiving > RECEIVING_TENANTS_MAX && c->receiving
                                    ? largest_tenant_group(l, true)
                                    : NULL;
    if (largest) evict_oldest_receiver(largest); /* one eviction per call */
}

static struct mail_lane *select_fair_queue(const struct bus_conn *c) {
    struct mailbox *mb = &c->bus->mailbox;
    if (peer__is_anonymous(c)) return mailbox_lane_of_address(mb, wire_peer_ip(c->wire));
    if (peer__is_trusted(c) || (c->peer.role == ROLE_NODE && c->group->n <= NODE_CONNS))
        return NULL;
    return mailbox_lane_of_name(mb, c->peer.name);
}

/* Prefers a broken connection, then the oldest one from the busiest address. */
static struct bus_conn *pick_anonymous_victim(const struct bus_listener *l) {
    struct mail_census senders = {0};
    struct bus_conn *c = NULL;
    list_each (it, &l->strangers.conns) {
        c = list_entry(it, struct bus_conn, place);
        if (!c->wire) return c;
        mailbox_count(&l->bus->mailbox, &senders, c->wire->recv_mail.lane);
    }
    list_each (it, &l->strangers.conns) {
        c = list_entry(it, struct bus_conn, place);
        if (c->wire->recv_mail.lane == senders.lane) break;
    }
    return c;
}

void peer__admit(struct bus_conn *c) {
    if (!c->wire || !c->wire->tls) return;
    struct bus_group *g = get_or_create_peer_group(c);
    if (!g) {
        conn__break(c, -ENOMEM, "out of memory for another connection");
        return;
    }
    list_add_tail(&g->conns, &c->place);
    c->group = g;
    c->listener->tenants_conns += g->of_tenant;
    g->n++;
    c->wire->recv_mail.lane = select_fair_queue(c);
    if (g->n > g->max && g == &c->listener->strangers)
        peer__evict(pick_anonymous_victim(c->listener),
                    "too many connections without a certificate");
    else if (g->n > g->max)
        peer__evict(list_entry(g->conns.next, struct bus_conn, place),
                    "too many connections with the same certificate");
    else if (c->listener->tenants_conns > TENANTS_CONNS_MAX &&
             (g = largest_tenant_group(c->listener, false)))
        peer__evict(list_entry(g->conns.next, struct bus_conn, place),
                    "too many tenant connections");
}

void bus_conn_revoke(struct bus_conn *c) {
    if (!c->listener || c->disowned) return;
    peer__release(c);
    c->disowned = true;
    peer__admit(c);
}
