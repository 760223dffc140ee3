// SPDX-License-Identifier: Apache-2.0
/* Proxies requests from a follower to the leader, including streams such as exec, logs and events. */
#include <errno.h>

#include "cluster.h"
#include "internal.h"
#include "join.h"
#include "peers.h"
#include "proto/base/clock.h"
#include "scheduler/core/method.h"

/* The node of a member with ROLE that is unreachable; NULL: none. */
static const char *unreachable_member(const struct cluster *c, const struct store_view *v,
                                      enum store_role role) {
    for (size_t i = 0; i < v->n; i++) {
        if (v->members[i].role != role || v->members[i].heard) continue;
        for (size_t k = 0; k < c->n_book; k++)
            if (c->book[k].id == v->members[i].id) return c->book[k].node;
    }
    return NULL;
}

static bool has_too_old_member(const struct store_view *v) {
    for (size_t i = 0; i < v->n; i++)
        if (v->members[i].too_old) return true;
    return false;
}

/* Such a voter may lead without our knowledge. */
static const char *unreachable_voter(const struct cluster *c, const struct store_view *v) {
    return unreachable_member(c, v, STORE_VOTER);
}

static void fail_no_leader(const struct cluster *c, struct bus_stream *stream,
                           const struct store_view *v) {
    const char *unreachable = unreachable_voter(c, v);
    const char *awaited = v->awaits_learner ? unreachable_member(c, v, STORE_LEARNER) : NULL;
    unsigned voters = 0, heard = 0;
    for (size_t i = 0; i < v->n; i++) {
        voters += v->members[i].role == STORE_VOTER;
        heard += v->members[i].role == STORE_VOTER && v->members[i].heard;
    }
    if (c->removed)
        bus_fail(stream, -EKEYREVOKED,
                 "this node is no longer a scheduler of its cluster; use another scheduler. To "
                 "make it one "
                 "again, drain and remove it there, then rejoin with 'orlop join --again'");
    else if (cluster_lacks_quorum(v) && has_too_old_member(v))
        bus_fail(stream, -EAGAIN,
                 "the cluster has no leader, and some schedulers run a release that is too old; "
                 "upgrade those that 'orlop status' names");
    else if (awaited)
        bus_fail(stream, -EAGAIN,
                 "the cluster has no leader: this scheduler is waiting for %s, which may have "
                 "taken over; see 'orlop status'",
                 awaited);
    else if (voters == 1 && unreachable)
        bus_fail(stream, -EAGAIN,
                 "the cluster has no leader: %s, the only scheduler that votes, is "
                 "unreachable; see 'orlop status'",
                 unreachable);
    else if (voters < 2 || !c->identity)
        bus_fail(stream, -EAGAIN, "the scheduler is starting");
    else if (!cluster_lacks_quorum(v) && unreachable)
        bus_fail(stream, -EAGAIN,
                 "this scheduler cannot reach the scheduler on %s, which may be the leader; "
                 "see 'orlop status', or use another scheduler",
                 unreachable);
    else if (!cluster_lacks_quorum(v))
        bus_fail(stream, -EAGAIN,
                 "the cluster has no leader yet: %u of %u schedulers are electing one", heard,
                 voters);
    else
        bus_fail(stream, -EAGAIN,
                 "the cluster has no leader: %u of %u schedulers are reachable, %u are needed. "
                 "Containers keep running; start the other schedulers, or see 'orlop recover' if "
                 "they are lost",
                 heard, voters, voters / 2 + 1);
}

bool cluster_has_lost_quorum(const struct cluster *c) {
    struct store_view v = {0};
    if (c->removed || !c->identity || !c->sched->store) return false;
    store_get_membership_status(c->sched->store, &v);
    return cluster_lacks_quorum(&v);
}

/* Requests that need no role are charged to no tenant, but share the connection to the leader, so
 * they are rate limited per address (per /64 for IPv6). The HTTP API worker limits its own clients:
 * one shared limit would let any of them lock out the rest. */
static bool passes_rate_limit(struct cluster *c, const struct bus_conn *from, uint32_t method,
                              const uint8_t *body, size_t len) {
    struct host_ip ip = bus_conn_peer_ip(from);
    char who[HOST_IP_MAX];
    const struct bus_peer peer = bus_conn_peer(from);
    const struct method *m = method_lookup(method);
    const bool needs_role = !m || m->need != NEED_NOTHING;
    if (needs_role || peer.bears || peer.uid != (uid_t) -1) return true;
    if (len > BUS_ANON_FRAME_MAX) return false;
    if (method == ORLOP__METHOD__JOIN && join_has_valid_cluster_token(c->sched, body, len))
        return true;
    memset(ip.v6 + sizeof ip.v6 / 2, 0, sizeof ip.v6 / 2);
    return cert_limit_admits(&c->strangers, host_from_ip(&ip, who), clock_mono_ns());
}

/* Tenants and nodes are charged for their bytes, but viewers are not. This bound keeps the queue
 * below the bus's limit, even after a viewer's largest request. */
static bool has_queue_space(const struct bus_conn *leader, const struct bus_conn *from) {
    enum { VIEWERS_QUEUE = 4 << 20 };
    return bus_conn_peer(from).role != ROLE_VIEWER || bus_conn_queued(leader) < VIEWERS_QUEUE;
}

static bool is_from_scheduler(struct bus_stream *stream) {
    return bus_conn_peer(bus_stream_conn(stream)).role == ROLE_SCHEDULER;
}

/* A scheduler that may still reach the leader. The choice varies, so that retries try the others. */
static struct bus_conn *find_relay_to_leader(const struct cluster *c, const struct store_view *v) {
    if (c->removed || v->leader == v->self || cluster_lacks_quorum(v) || !unreachable_voter(c, v))
        return NULL;
    size_t first = (size_t) clock_mono_ms();
    for (size_t i = 0; i < v->n; i++) {
        const struct store_member *m = &v->members[(first + i) % v->n];
        struct bus_conn *conn = m->heard && m->id != v->self ? peers_request_conn(c, m->id) : NULL;
        if (conn) return conn;
    }
    return NULL;
}

static void forward_request(struct cluster *c, struct bus_stream *stream, uint32_t method,
                            const uint8_t *body, size_t len, bool may_relay) {
    static const struct bus_stream_ops no_callbacks = {0};
    struct store_view v = {0};
    struct bus_stream *out;
    if (c->sched->store) store_get_membership_status(c->sched->store, &v);
    struct bus_conn *leader =
        v.leader && v.leader != v.self ? peers_request_conn(c, v.leader) : NULL;
    if (!leader && may_relay) leader = find_relay_to_leader(c, &v);
    if (!leader) {
        fail_no_leader(c, stream, &v);
        return;
    }
    if (!has_queue_space(leader, bus_stream_conn(stream)) ||
        !passes_rate_limit(c, bus_stream_conn(stream), method, body, len) ||
        bus_request(leader, method, body, len, &no_callbacks, NULL, &out) < 0) {
        bus_fail(stream, -EAGAIN, "cannot forward more requests to the leader now; retry");
        return;
    }
    bus_stream_accept(stream, &no_callbacks, NULL);
    bus_relay(stream, out);
}

void cluster_forward_to_leader(struct cluster *c, struct bus_stream *stream, uint32_t method,
                               const uint8_t *body, size_t len) {
    if (is_from_scheduler(stream)) /* the sender assumed that we are the leader */
        bus_fail(stream, -EAGAIN, "this scheduler is not the leader");
    else
        forward_request(c, stream, method, body, len, false);
}

/* Only the first scheduler chooses a relay. Each later hop leads to the leader of a newer term, so there is no loop. */
void cluster_forward_allowing_relay(struct cluster *c, struct bus_stream *stream, uint32_t method,
                                    const uint8_t *body, size_t len) {
    forward_request(c, stream, method, body, len, !is_from_scheduler(stream));
}

void cluster_transfer_leadership(struct cluster *c, void (*done)(void *ctx), void *ctx) {
    struct store *s = c->sched->store;
    if (!s || store_transfer_leadership(s, done, ctx) < 0) done(ctx);
}
