// SPDX-License-Identifier: Apache-2.0
/* A scheduler in the replicated member list is added to Raft, becomes a learner, then a voter. One that is not in
 * the list is removed. The leader makes one change at a time and retries failures. A leader that is being removed
 * transfers leadership first. */
#include "members.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "member_list.h"
#include "peers.h"
#include "proto/base/host.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/members.h"
#include "proto/model/node_files.h"
#include "proto/model/upgrade.h"

/* --- the leader's part ----------------------------------------------------------------------- */

static const struct store_member *find_raft_member(const struct store_view *v, uint64_t id) {
    for (size_t i = 0; i < v->n; i++)
        if (v->members[i].id == id) return &v->members[i];
    return NULL;
}

/* An even number of voters adds no fault tolerance, so learners are promoted in pairs, or singly to
 * make the number odd. */
static bool may_promote(const struct store_view *v) {
    size_t voters = 0, learners = 0;
    for (size_t i = 0; i < v->n; i++) {
        voters += v->members[i].role == STORE_VOTER;
        learners += v->members[i].role == STORE_LEARNER && v->members[i].heard;
    }
    return voters % 2 == 0 ? learners > 0 : learners > 1;
}

struct step {
    enum store_change what; /* 0: none */
    uint64_t id;
};

static struct step next_raft_config_change(const struct state *s, const struct store_view *v) {
    for (size_t i = 0; i < v->n; i++)
        if (!state_member(s, v->members[i].id))
            return (struct step){STORE_REMOVE, v->members[i].id};
    for (size_t i = 0; i < s->n_members; i++) {
        const struct store_member *m = find_raft_member(v, s->members[i].id);
        if (!m) return (struct step){STORE_ADD, s->members[i].id};
        if (m->role == STORE_NEW) return (struct step){STORE_LEARN, m->id};
        if (m->role == STORE_LEARNER && m->heard && may_promote(v))
            return (struct step){STORE_PROMOTE, m->id};
    }
    return (struct step){0};
}

static void on_raft_config_changed(void *ctx, int status) {
    struct cluster *c = ctx;
    if (status < 0) log_info("cluster.change", "error=%d next=\"retry\"", status);
    if (status == 0) members_reconcile_raft_config(c);
}

static void ignore_transfer(void *) {
}

static void start_raft_config_change(struct cluster *c, const struct step *step) {
    static const char *const names[] = {"", "add", "learn", "promote", "remove"};
    struct store *s = c->sched->store;
    int r = step->what == STORE_REMOVE && step->id == store_id(s)
                ? store_transfer_leadership(s, ignore_transfer, NULL)
                : store_change(s, step->what, step->id, on_raft_config_changed, c);
    if (r == 0)
        log_info("cluster.change", "member=%lu what=%s", (unsigned long) step->id,
                 names[step->what]);
}

static void on_proposed(void *ctx, int status, uint64_t) {
    struct cluster *c = ctx;
    c->proposing = false;
    if (status < 0) log_info("cluster.members", "error=%d next=\"retry\"", status);
}

/* `orlop init` has made us the first scheduler of a cluster that others can join. */
static void propose_self_as_first_member(struct cluster *c) {
    Orlop__Member m = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    if (c->proposing || !*c->address) return;
    m.id = store_id(c->sched->store);
    m.node = member_list_own_name(c);
    m.address = c->address;
    e.member = &m;
    c->proposing = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_MEMBER, &e, on_proposed, c) == 0;
}

void members_reconcile_raft_config(struct cluster *c) {
    struct store_view v;
    if (c->closing || !c->sched->ready || !c->identity) return;
    if (c->sched->state.n_members == 0) {
        propose_self_as_first_member(c);
        return;
    }
    store_get_membership_status(c->sched->store, &v);
    if (!v.leading || v.changing) return;
    struct step step = next_raft_config_change(&c->sched->state, &v);
    if (step.what) start_raft_config_change(c, &step);
}

/* --- before a removal ------------------------------------------------------------------------ */

struct other_members {
    size_t voters, reachable_voters;
    uint64_t reachable_learner; /* 0: none */
};

static struct other_members count_members_except(const struct store_view *v, uint64_t id) {
    struct other_members n = {0};
    for (const struct store_member *m = v->members; m < v->members + v->n; m++) {
        if (m->id == id) continue;
        n.voters += m->role == STORE_VOTER;
        n.reachable_voters += m->role == STORE_VOTER && m->heard;
        if (m->role == STORE_LEARNER && m->heard) n.reachable_learner = m->id;
    }
    return n;
}

/* The others disconnect from a removed scheduler at once, so one of two voters could not elect the other. With fewer
 * than three voters, the leader therefore finds a successor first, and leaves its removal to that one. */
int members_prepare_removal(struct cluster *c, uint64_t id, struct err *why) {
    struct store_view v;
    store_get_membership_status(c->sched->store, &v);
    const struct store_member *m = find_raft_member(&v, id);
    if (!m || m->role != STORE_VOTER || !m->heard || c->sched->state.n_members < 2) return 0;

    const struct other_members others = count_members_except(&v, id);
    const bool needs_learner = others.voters == 0;
    if (needs_learner ? !others.reachable_learner : others.reachable_voters <= others.voters / 2)
        return err_say(why, -EBUSY,
                       "too few of the other schedulers are reachable, so the cluster would have "
                       "no leader; start or demote those first");
    if (id != v.self || others.voters > 1) return 0;

    const struct step step = needs_learner ? (struct step){STORE_PROMOTE, others.reachable_learner}
                                           : (struct step){STORE_REMOVE, id};
    if (!v.changing) start_raft_config_change(c, &step);
    return err_say(why, -EAGAIN, "another scheduler has yet to become the leader; try again");
}

/* --- hello ----------------------------------------------------------------------------------- */

struct hello {
    struct cluster *cluster;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    char node[sizeof((struct member *) 0)->node];
    bool proposed;
};

static void free_hello_if_finished(struct hello *h) {
    if (!h->stream && !h->proposed) mem_free(h);
}

static void hello_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct hello *h = ctx;
    (void) err;
    h->stream = NULL;
    free_hello_if_finished(h);
}

static void send_welcome(struct cluster *c, struct bus_stream *stream, const struct member *m) {
    struct arena a;
    Orlop__MemberWelcome w = ORLOP__MEMBER_WELCOME__INIT;
    arena_init(&a, 1 << 20);
    w.id = m->id;
    w.hears_askers = true;
    w.members = (Orlop__Members *) (uintptr_t) member_list_to_message(c, &a);
    bus_respond_pb(stream, &w.base);
    arena_fini(&a);
}

static void hello_applied(void *ctx, int status, uint64_t) {
    struct hello *h = ctx;
    const struct member *m = state_member_on(&h->cluster->sched->state, h->node);
    h->proposed = false;
    if (h->stream && status == 0 && m)
        send_welcome(h->cluster, h->stream, m);
    else if (h->stream)
        bus_fail(h->stream, status < 0 ? -EAGAIN : -EKEYREVOKED,
                 status < 0 ? "cannot update the member list now; retry"
                            : "%s was removed, or there are too many schedulers",
                 h->node);
    free_hello_if_finished(h);
}

static void propose_member_from_hello(struct cluster *c, struct bus_stream *stream,
                                      const char *node, const Orlop__MemberHello *m) {
    static const struct bus_stream_ops ops = {.closed = hello_closed};
    Orlop__Member member = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    struct hello *h = mem_zalloc(sizeof *h);
    if (!h) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *h = (struct hello){.cluster = c, .stream = stream};
    snprintf(h->node, sizeof h->node, "%s", node);
    bus_stream_accept(stream, &ops, h);
    member.id = m->id;
    member.node = h->node;
    member.address = m->address;
    e.member = &member;
    int r = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_MEMBER, &e, hello_applied, h);
    h->proposed = r == 0;
    if (r < 0) bus_fail(stream, -EAGAIN, "the scheduler cannot accept changes now");
}

/* Uses a peer's new address before it is committed, because that peer may be needed to elect a
 * leader. */
static void update_peer_address(struct cluster *c, const char *node, const Orlop__MemberHello *m) {
    for (size_t i = 0; i < c->n_book; i++) {
        struct member *b = &c->book[i];
        if (!m->id || b->id != m->id || !str_eq(b->node, node) || str_eq(b->address, m->address))
            continue;
        snprintf(b->address, sizeof b->address, "%s", m->address);
        peers_sync(c);
    }
}

/* A scheduler that is still connected at its old address has been cloned, not moved. One that did
 * move retries until the stale connection times out. */
static bool is_connected_elsewhere(const struct cluster *c, const char *node, const char *address) {
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        const struct peer *p = &c->peers[i];
        if (p->up && str_eq(p->member.node, node)) return !str_eq(p->member.address, address);
    }
    return false;
}

void members_handle_hello(struct sched *sched, struct bus_stream *stream,
                          const ProtobufCMessage *req) {
    const Orlop__MemberHello *m = (const void *) req;
    struct cluster *c = sched->cluster;
    struct bus_peer who = bus_conn_peer(bus_stream_conn(stream));
    if (m->id && is_connected_elsewhere(c, who.name, m->address)) {
        bus_fail(stream, -EEXIST,
                 "another node is already named %s; a cloned machine must join with its own "
                 "identity (orlop join --again)",
                 who.name);
        return;
    }
    update_peer_address(c, who.name, m);
    const uint32_t supported = m->state_version ? m->state_version : STATE_VERSION_PREVIOUS;
    peers_set_state_version(c, who.name, supported);
    const struct state *s = &c->sched->state;
    if (m->id && s->n_members && m->id < s->next_member && !state_member(s, m->id)) {
        bus_fail(stream, -EKEYREVOKED, "%s is no longer a scheduler of this cluster", who.name);
        return;
    }
    struct err why;
    if (upgrade_check_node(who.name, supported, s->rules, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    const struct member *known = state_member_on(s, who.name);
    if (known && known->id == m->id && str_eq(known->address, m->address))
        send_welcome(c, stream, known);
    else if (!c->sched->ready || s->n_members == 0) /* the leader adds itself first */
        bus_fail(stream, -EAGAIN, "this scheduler is not the leader");
    else
        propose_member_from_hello(c, stream, who.name, m);
}

/* --- our own hello --------------------------------------------------------------------------- */

static void adopt_member_id(struct cluster *c, const Orlop__MemberWelcome *w) {
    struct err err = {0};
    int r = store_init_joining_member(c->log_dir, w->id, &err);
    if (r == 0) r = members_save(c->dir, w->members, &err);
    if (r < 0) {
        log_error("cluster.join", "error=\"%s\"", err.text);
        return;
    }
    log_info("cluster.join", "member=%lu", (unsigned long) w->id);
    *c->log_dir = 0;
    member_list_set(c, w->members);
    peers_sync(c);
    c->joined(c->joined_ctx);
    peers_attach_to_raft(c);
}

static void on_welcome(void *ctx, struct bus_stream *, const uint8_t *data, size_t len) {
    struct cluster *c = ctx;
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__MemberWelcome *w = arena_unpack(&a, &orlop__member_welcome__descriptor, data, len);
    if (w && w->id && w->members && member_list_self_is_joining(c) && !c->closing)
        adopt_member_id(c, w);
    arena_fini(&a);
}

/* The only voter leads without any support, so its own leadership counts only while another member responds. */
static bool has_live_leader(const struct store_view *v) {
    for (size_t i = 0; i < v->n; i++) {
        const struct store_member *m = &v->members[i];
        const bool is_leader_or_our_follower = m->id == v->leader || v->leader == v->self;
        if (m->id != v->self && m->heard && is_leader_or_our_follower) return true;
    }
    return false;
}

/* A peer says that this scheduler was removed. That is ignored while there is a leader, so that a
 * mistaken `orlop recover` on a minority cannot stop the majority. */
static void retire_if_leaderless(struct cluster *c, const char *why) {
    struct store_view v = {0};
    if (!c->sched->store || c->removed) return;
    store_get_membership_status(c->sched->store, &v);
    log_error("cluster.removed", "why=\"%s\" next=\"%s\"", why,
              has_live_leader(&v) ? "ignore it, as this scheduler has a leader"
                                  : "this scheduler stops participating");
    if (has_live_leader(&v)) return;
    c->removed = true;
    store_stop_participating(c->sched->store);
    peers_close(c);
    timer_stop(&c->beat);
}

static void on_own_hello_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct cluster *c = ctx;
    if (err->code == -EKEYREVOKED)
        retire_if_leaderless(c, err->text);
    else if (err->code && err->code != -EAGAIN && err->code != -ECONNRESET)
        log_warn("cluster.hello", "error=\"%s\"", err->text);
}

/* If the advertised address is no longer local, switches to the source address of the route to
 * OTHER. */
static void update_own_address(struct cluster *c, const struct member *other) {
    char host[HOST_MAX], there[HOST_MAX], text[HOST_IP_MAX], moved[sizeof c->address];
    struct host_ip here;
    const char *port;
    host_of(c->address, host, &port);
    host_of(other->address, there, NULL);
    if (host_is_local(host) || !host_source_ip_toward(there, &here)) return;
    if (node_endpoint_load(c->dir).address) return; /* behind NAT, the address is never local */
    snprintf(moved, sizeof moved, host_is_v6(&here) ? "[%s]%s" : "%s%s", host_from_ip(&here, text),
             port);
    log_info("cluster.moved", "from=\"%s\" to=\"%s\"", c->address, moved);
    snprintf(c->address, sizeof c->address, "%s", moved);
}

bool members_own_address_changed(const struct cluster *c) {
    const struct member *self = member_list_find(c, 0, member_list_own_name(c));
    return self && !str_eq(self->address, c->address);
}

static int send_hello(struct cluster *c, const struct member *other, struct bus_conn *conn,
                      const struct bus_stream_ops *ops) {
    Orlop__MemberHello m = ORLOP__MEMBER_HELLO__INIT;
    struct bus_stream *stream;
    update_own_address(c, other);
    m.id = member_list_self_is_joining(c) ? 0 : store_id(c->sched->store);
    m.address = c->address;
    m.state_version = STATE_VERSION_NEWEST;
    return bus_request_pb(conn, ORLOP__METHOD__MEMBER_HELLO, &m.base, ops, c, &stream);
}

static void request_member_id(struct cluster *c, size_t first_peer);

static void id_request_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct cluster *c = ctx;
    c->asking = false;
    on_own_hello_closed(c, stream, err);
    request_member_id(c, c->asked_peer + 1);
}

/* Only the leader assigns an id, and a joining scheduler does not know the leader, so it asks every peer. It asks one at a
 * time, because a second id would invalidate the first. */
static void request_member_id(struct cluster *c, size_t first_peer) {
    static const struct bus_stream_ops ops = {.data = on_welcome, .closed = id_request_closed};
    if (!member_list_self_is_joining(c) || c->closing) return;
    for (size_t i = first_peer; i < STATE_MEMBERS_MAX && !c->asking; i++) {
        const struct peer *p = &c->peers[i];
        c->asked_peer = i;
        c->asking = p->up && send_hello(c, &p->member, p->conn, &ops) == 0;
    }
}

void members_send_hello(struct cluster *c, const struct member *other, struct bus_conn *conn) {
    static const struct bus_stream_ops ops = {.data = on_welcome, .closed = on_own_hello_closed};
    if (member_list_self_is_joining(c))
        request_member_id(c, 0);
    else if (c->sched->store)
        (void) send_hello(c, other, conn,
                          &ops); /* on failure, the next connection resends the hello */
}
