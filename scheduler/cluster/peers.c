// SPDX-License-Identifier: Apache-2.0
/* TCP backs off for seconds after a partition, so connections that hang or go idle are redialled every second.
 * Requests use a second connection, so that large uploads cannot delay Raft heartbeats. */
#include "peers.h"

#include <stdio.h>
#include <string.h>

#include "member_list.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"

static struct peer *peer_of(struct cluster *c, const struct bus_conn *conn) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++)
        if (c->peers[i].conn == conn) return &c->peers[i];
    return NULL;
}

/* An older scheduler would apply our entries by its own rules, and so reach another state. To Raft it is unreachable. */
static int check_release(const struct cluster *c, const struct peer *p, struct err *why) {
    const struct state *s = &c->sched->state;
    const struct node *n = state_node(s, p->member.node);
    if (!n) return 0; /* it is joining, and its hello was checked; or our log is not applied yet */

    /* The state records the release with which the node last registered. Older releases all seem to be the previous one in
     * their hello. */
    uint32_t supported = n->inventory->rules;
    if (p->state_version > STATE_VERSION_PREVIOUS ||
        (p->state_version && p->state_version < supported))
        supported = p->state_version;
    return upgrade_check_node(n->name, supported, s->rules, why);
}

static void set_raft_connection(struct cluster *c, struct peer *p, struct bus_conn *conn) {
    struct err why;
    p->too_old = check_release(c, p, &why) < 0;
    if (conn && p->too_old) log_warn("cluster.peer", "error=\"%s\"", why.text);
    if (!c->sched->store || !p->member.id) return;

    store_set_too_old(c->sched->store, p->member.id, p->too_old);
    store_connect(c->sched->store, p->member.id, p->too_old ? NULL : conn);
}

void peers_update_replication(struct cluster *c) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        struct peer *p = &c->peers[i];
        if (p->too_old != (check_release(c, p, NULL) < 0))
            set_raft_connection(c, p, p->up ? p->conn : NULL);
    }
}

void peers_set_state_version(struct cluster *c, const char *node, uint32_t version) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++)
        if (str_eq(c->peers[i].member.node, node)) c->peers[i].state_version = version;
    peers_update_replication(c);
}

static bool has_expected_identity(const struct peer *p, const struct bus_conn *conn) {
    struct bus_peer who = bus_conn_peer(conn);
    return bus_conn_is_up(conn) && who.role == ROLE_SCHEDULER && str_eq(who.name, p->member.node);
}

static bool request_conn_is_ready(const struct peer *p) {
    return p->up && p->requests && has_expected_identity(p, p->requests);
}

static void on_up(void *ctx, struct bus_conn *conn) {
    struct cluster *c = ctx;
    struct peer *p = peer_of(c, conn);
    if (!p) return; /* closed meanwhile, or the request connection */
    struct bus_peer who = bus_conn_peer(conn);
    if (!has_expected_identity(p, conn)) {
        log_warn("cluster.peer", "address=\"%s\" wanted=\"%s\" answers=\"%s\" role=%s",
                 p->member.address, p->member.node, who.name, role_name(who.role));
        return;
    }
    p->up = true;
    p->since_ms = clock_mono_ms();
    log_info("cluster.peer", "node=\"%s\" up=1", p->member.node);
    set_raft_connection(c, p, conn);
    c->ops->peer_up(c, &p->member, conn);
}

static void on_down(void *ctx, struct bus_conn *conn, const struct err *why) {
    struct cluster *c = ctx;
    struct peer *p = peer_of(c, conn);
    if (!p) return;
    if (p->up) log_info("cluster.peer", "node=\"%s\" up=0 why=\"%s\"", p->member.node, why->text);
    p->up = false;
    p->since_ms = clock_mono_ms();
    set_raft_connection(c, p, NULL);
}

static const struct bus_conn_ops ops = {.up = on_up, .down = on_down};

/* Returns NULL on failure. redial_unresponsive_peers retries. */
static struct bus_conn *open_peer_connection(struct cluster *c, const struct peer *p) {
    char url[sizeof p->member.address + 8];
    struct err err = {0};
    struct bus_conn *conn;
    snprintf(url, sizeof url, "tls://%s", p->member.address);
    if (bus_dial(c->sched->bus, url, &ops, c, &conn, &err) == 0) return conn;
    log_warn("cluster.peer", "node=\"%s\" error=\"%s\"", p->member.node, err.text);
    return NULL;
}

static void close_request_conn(struct peer *p) {
    if (p->requests) bus_conn_close(steal_ptr(&p->requests));
}

static void redial_request_conn(struct cluster *c, struct peer *p) {
    close_request_conn(p);
    p->requests_ms = clock_mono_ms();
    p->requests = open_peer_connection(c, p);
}

static void dial_raft_and_request_conns(struct cluster *c, struct peer *p) {
    p->up = false;
    p->since_ms = clock_mono_ms();
    p->conn = open_peer_connection(c, p);
    redial_request_conn(c, p);
}

static void disconnect_peer(struct cluster *c, struct peer *p) {
    struct bus_conn *conn = p->conn;
    p->conn = NULL; /* so that its remaining callbacks are ignored */
    set_raft_connection(c, p, NULL);
    if (conn) bus_conn_close(conn);
    close_request_conn(p);
}

static bool is_reachable_or_not_in_raft(const struct store_view *v, uint64_t id) {
    for (size_t i = 0; i < v->n; i++)
        if (v->members[i].id == id) return v->members[i].heard;
    return true; /* not a Raft member yet, so silence is expected */
}

static void redial_unresponsive_peers(void *ctx) {
    struct cluster *c = ctx;
    struct store_view v = {0};
    int64_t now = clock_mono_ms();
    if (c->sched->store) store_get_membership_status(c->sched->store, &v);
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        struct peer *p = &c->peers[i];
        if (!*p->member.node) continue;
        int64_t timeout_ms = p->up ? PEERS_DIAL_MS + STORE_SILENT_MS : PEERS_DIAL_MS;
        if (p->up) c->ops->peer_beat(c, &p->member, p->conn);
        if (p->up && !request_conn_is_ready(p) && now - p->requests_ms >= PEERS_DIAL_MS)
            redial_request_conn(c, p);
        if (p->conn && now - p->since_ms < timeout_ms) continue;
        if (p->conn && p->up && (p->too_old || is_reachable_or_not_in_raft(&v, p->member.id)))
            continue;
        disconnect_peer(c, p);
        dial_raft_and_request_conns(c, p);
    }
    peers_update_replication(c);
    c->ops->beat(c);
}

static bool matches_member_list(const struct cluster *c, const struct peer *p) {
    const struct member *m = member_list_find(c, 0, p->member.node);
    return m && m->id == p->member.id && str_eq(m->address, p->member.address);
}

static struct peer *find_unused_peer_slot(struct cluster *c, const struct member *m) {
    struct peer *slot = NULL;
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        if (str_eq(c->peers[i].member.node, m->node)) return NULL; /* already has a slot */
        if (!*c->peers[i].member.node && !slot) slot = &c->peers[i];
    }
    return slot;
}

void peers_sync(struct cluster *c) {
    bool any = false;
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        struct peer *p = &c->peers[i];
        if (!*p->member.node || matches_member_list(c, p)) continue;
        disconnect_peer(c, p);
        *p = (struct peer){0};
    }
    for (size_t i = 0; i < c->n_book; i++) {
        const struct member *m = &c->book[i];
        if (!*m->address || str_eq(m->node, member_list_own_name(c))) continue;
        any = true;
        struct peer *p = find_unused_peer_slot(c, m);
        if (!p) continue;
        p->member = *m;
        dial_raft_and_request_conns(c, p);
    }
    if (!any || c->closing)
        timer_stop(&c->beat);
    else if (!timer_active(&c->beat))
        timer_repeat(&c->beat, c->sched->loop, PEERS_BEAT_MS, PEERS_BEAT_MS,
                     redial_unresponsive_peers, c);
}

void peers_redial_former_leader(struct cluster *c) {
    struct store_view v = {0};
    if (c->sched->store) store_get_membership_status(c->sched->store, &v);
    if (!v.leader || v.leader == c->leader) return;
    uint64_t last = c->leader;
    c->leader = v.leader;
    for (size_t i = 0; i < v.n; i++)
        for (size_t k = 0; k < STATE_MEMBERS_MAX; k++) {
            struct peer *p = &c->peers[k];
            if (v.members[i].id != last || p->member.id != last || !p->up) continue;
            if (v.members[i].silent_ms < PEERS_LED_MS) continue;
            disconnect_peer(c, p);
            dial_raft_and_request_conns(c, p);
        }
}

void peers_attach_to_raft(struct cluster *c) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++)
        set_raft_connection(c, &c->peers[i], c->peers[i].up ? c->peers[i].conn : NULL);
}

void peers_close(struct cluster *c) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) disconnect_peer(c, &c->peers[i]);
}

struct bus_conn *peers_request_conn(const struct cluster *c, uint64_t id) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++)
        if (request_conn_is_ready(&c->peers[i]) && c->peers[i].member.id == id)
            return c->peers[i].requests;
    return NULL;
}
