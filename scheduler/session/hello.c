// SPDX-License-Identifier: Apache-2.0
/* Authenticates a Hello, registers the node in the log and sends Welcome. */
#include "hello.h"

#include <errno.h>

#include "address.h"
#include "claims.h"
#include "nat.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "proto/validate/check.h"
#include "scheduler/core/roles.h"

enum { RAISE_MAX = 64 }; /* largest incarnation jump; each step is a manual restore or recovery */
enum { WAITING_MAX = 8 };

static void send_welcome(struct session *s) {
    Orlop__Welcome w = ORLOP__WELCOME__INIT;
    Orlop__AgentDown m = ORLOP__AGENT_DOWN__INIT;
    w.inc = s->agents->sched->state.inc;
    w.session = s->number;
    w.node = s->agent->name;
    w.store_known = true;
    m.what_case = ORLOP__AGENT_DOWN__WHAT_WELCOME;
    m.welcome = &w;
    s->stage = SESSION_WELCOMED;
    session_send(s, &m);
    if (s->stream) address_end_conflicting_sessions(s);
}

static bool is_registration_current(const struct session *s) {
    const struct node *n = state_node(&s->agents->sched->state, s->hello->node);
    if (!n || memcmp(n->store, s->hello->store.data, 16) != 0 || n->boot != s->hello->boot)
        return false;
    size_t a, b;
    auto_free uint8_t *old = pb_pack(&n->inventory->base, &a);
    auto_free uint8_t *new = pb_pack(&s->hello->inventory->base, &b);
    return old && new &&a == b &&memcmp(old, new, a) == 0;
}

static void register_applied(void *ctx, int status, uint64_t) {
    struct session *s = ctx;
    if (status == 0) address_recheck_after_register(s->agents, s->hello->node);
    if (session_over(s)) {
        session_unref(s);
        return;
    }
    const struct node *n = state_node(&s->agents->sched->state, s->agent->name);
    if (status < 0)
        session_fail(s, status, "the node cannot be registered now");
    else if (!n || memcmp(n->store, s->hello->store.data, 16) != 0)
        session_fail(s, -EEXIST, "a node of this name is up with another state directory");
    else
        send_welcome(s);
    session_unref(s);
}

/* A newer session voids the older one of the same node. */
static int attach_to_agent(struct session *s) {
    struct agent *g = agents__find_or_create(s->agents, s->hello->node);
    if (!g) return -ENOMEM;
    if (g->session && g->session != s)
        session_fail(g->session, -ECONNRESET, "replaced by a newer session of this node");
    s->agent = g;
    g->session = s;
    g->heard_ms = clock_mono_ms();
    return 0;
}

/* Whether another machine is up under this name. Its store ID differs or, for a clone, its boot
 * number does while its session is still open. The new agent neither ends that session nor renews
 * the lease, so it is admitted soon after the other machine has gone. */
static bool is_duplicate_node_up(const struct session *s) {
    const struct node *n = state_node(&s->agents->sched->state, s->hello->node);
    const struct agent *g = map_get(&s->agents->by_node, s->hello->node);
    if (!n || !n->up) return false;
    return memcmp(n->store, s->hello->store.data, sizeof n->store) != 0 ||
           (g && g->session && g->session->hello->boot != s->hello->boot);
}

static bool is_held_down_for_failover(const struct session *s) {
    const struct agent *g = map_get(&s->agents->by_node, s->hello->node);
    return g && clock_mono_ms() < g->refused_until_ms;
}

/* Whether the node has seen newer state than the restored backup, and so would reject this cluster
 * forever. If it has already synced in this incarnation, its higher one comes from another
 * cluster. */
static bool is_ahead_of_restore(const struct session *s) {
    const struct state *st = &s->agents->sched->state;
    const struct node *n = state_node(st, s->hello->node);
    const Orlop__Version *v = s->hello->acked;
    if (!st->restored || !v || (n && n->synced_inc == st->inc)) return false;
    return v->inc > st->inc || (v->inc == st->inc && v->idx);
}

static void on_incarnation_raised(void *ctx, int status, uint64_t) {
    struct session *s = ctx;
    struct agents *a = s->agents;
    struct agent *g = agents__find_or_create(a, s->hello->node);
    if (g && status == 0) g->raised_after = a->sched->restores;
    if (status == 0) { /* all agents must reconnect to the new incarnation */
        session_fail_all(a);
        agents__reset_lease_timers(a);
    } else {
        session_fail(s, status,
                     "cannot record a new state generation after the restore from backup");
    }
    session_unref(s);
}

/* Raises the incarnation above the node's, with one entry per step as apply requires. */
static void raise_incarnation(struct session *s) {
    Orlop__EntryIncarnation incs[RAISE_MAX];
    Orlop__Entry entries[RAISE_MAX], *list[RAISE_MAX];
    uint64_t from = s->agents->sched->state.inc, more = s->hello->acked->inc - from;
    const struct agent *g = map_get(&s->agents->by_node, s->hello->node);
    if (g && g->raised_after == s->agents->sched->restores) { /* a raise ends all sessions */
        session_fail(
            s, -ESTALE,
            "this node has already requested a new state generation since the restore from backup");
        return;
    }
    if (more >= RAISE_MAX) {
        session_fail(
            s, -ESTALE,
            "this node's state is too far ahead of the cluster's to be explained by a restore");
        return;
    }
    for (uint64_t i = 0; i <= more; i++) {
        orlop__entry_incarnation__init(&incs[i]);
        orlop__entry__init(&entries[i]);
        incs[i].inc = from + 1 + i;
        entries[i].what_case = ORLOP__ENTRY__WHAT_INCARNATION;
        entries[i].incarnation = &incs[i];
        list[i] = &entries[i];
    }
    log_info("session.raise", "node=\"%s\" inc=%lu", s->hello->node,
             (unsigned long) (from + 1 + more));
    int r = sched_propose(s->agents->sched, list, more + 1, on_incarnation_raised, s);
    if (r < 0)
        session_fail(s, r, "cannot record a new state generation after the restore from backup");
    else
        s->refs++;
}

/* Validates and normalizes S's inventory before it is logged. */
static int validate_reported_inventory(struct session *s, struct err *why) {
    const struct state *st = &s->agents->sched->state;
    const struct bus_conn *c = bus_stream_conn(s->stream);
    const struct bus_peer peer = bus_conn_peer(c);
    const char *node = s->hello->node;
    Orlop__Inventory *said = s->hello->inventory;
    bool plain = agents__is_worker(s->agents, &peer);
    if (!state_node(st, node) && map_len(&st->nodes) >= NODE_PATH_NODES_MAX)
        return err_say(why, -ENOSPC, "the cluster has reached its limit of %d nodes",
                       NODE_PATH_NODES_MAX);
    if (nat_detect_public_address(st, node, bus_conn_peer_ip(c).v4, &s->hello_arena, said) < 0)
        return err_say(why, -ENOMEM, "out of memory");
    address_drop_conflicting(s);
    claims_sanitize_inventory(st, node, !plain, &s->hello_arena, said);
    if (!plain) return 0;
    if (claims_update_known_addresses(st, node, bus_conn_peer_ip(c).v4, &s->hello_arena, said) < 0)
        return err_say(why, -ENOMEM, "out of memory");
    return claims_check_wireguard_key(st, node, said, why);
}

/* The state has only the release with which the node last registered, so remember a refusal for `orlop status`. */
static int check_release(struct session *s, struct err *why) {
    const uint32_t current = s->agents->sched->state.rules;
    const int r = upgrade_check_node(s->hello->node, s->hello->inventory->rules, current, why);
    struct agent *g = agents__find_or_create(s->agents, s->hello->node);
    if (!g) return r;
    if (r < 0 && !g->too_old) log_warn("session.refused", "error=\"%s\"", why->text);
    g->too_old = r < 0;
    return r;
}

static void start_session(struct session *s) {
    struct sched *sched = s->agents->sched;
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(s->stream));
    struct err err = {0};
    int r = roles_check(sched, &peer, NEED_NODE, &err); /* a follower's state may be stale */
    if (!r) r = check_release(s, &err);
    if (r < 0) {
        session_fail(s, r, err.text);
        return;
    }
    if (is_duplicate_node_up(s)) {
        session_fail(s, -EEXIST,
                     "another node of this name is up; a cloned machine must join with its own "
                     "identity (orlop join --again)");
        return;
    }
    if (is_held_down_for_failover(s)) {
        session_fail(s, -EAGAIN,
                     "this node cannot stop its containers, and stays down for a failover");
        return;
    }
    if (is_ahead_of_restore(s)) {
        raise_incarnation(s);
        return;
    }
    if ((r = validate_reported_inventory(s, &err)) < 0) {
        session_fail(s, r, err.text);
        return;
    }
    if (attach_to_agent(s) < 0) {
        session_fail(s, -ENOMEM, "out of memory");
        return;
    }
    /* A single-member Raft keeps its term across restarts, so use the leader's start index, which
     * is unique. */
    s->number = sched->started_idx << 24 | (++s->agents->counter & 0xffffff);
    s->stage = SESSION_REGISTER;
    log_info("session.hello", "node=\"%s\" boot=%lu", s->agent->name,
             (unsigned long) s->hello->boot);
    if (is_registration_current(s)) {
        send_welcome(s);
        return;
    }
    Orlop__EntryNodeRegister e = ORLOP__ENTRY_NODE_REGISTER__INIT;
    e.node = s->hello->node;
    e.store = s->hello->store;
    e.boot = s->hello->boot;
    e.inventory = s->hello->inventory;
    r = sched_propose_one(sched, ORLOP__ENTRY__WHAT_NODE_REGISTER, &e, register_applied, s);
    if (r < 0)
        session_fail(s, r, "the node cannot be registered now");
    else
        s->refs++;
}

void session_start_if_waiting(struct session *s) {
    if (s->stage == SESSION_HELLO && s->hello) start_session(s);
}

/* A non-leader keeps these sessions until they disconnect, so their number is limited. */
static size_t count_waiting_sessions(const struct agents *a, const char *node) {
    size_t n = 0;
    list_each_entry (const struct session, o, &a->sessions, link)
        n += o->stage == SESSION_HELLO && o->hello && str_eq(o->hello->node, node);
    return n;
}

void session_hello(struct session *s, const Orlop__Hello *h) {
    struct err err = {0};
    if (s->stage != SESSION_HELLO || s->hello) {
        session_fail(s, -EPROTO, "duplicate Hello message");
        return;
    }
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(s->stream));
    int r = check_hello(h, &err);
    if (!r && !roles_may_act_as_node(&peer, h->node))
        r = err_say(&err, -EPERM,
                    "the certificate holder %s claims to be %s, which is another node", peer.name,
                    h->node);
    if (!r && count_waiting_sessions(s->agents, h->node) >= WAITING_MAX)
        r = err_say(&err, -EBUSY, "node %s already has %d waiting sessions", h->node, WAITING_MAX);
    if (!r) s->hello = arena_copy(&s->hello_arena, &h->base);
    if (r < 0 || !s->hello) {
        session_fail(s, r < 0 ? r : -ENOMEM, r < 0 ? err.text : "out of memory");
        return;
    }
    struct agent *g = agents__find_or_create(s->agents, h->node);
    if (g) g->seen = true;
    session_send_members(s);
    if (s->agents->sched->ready && s->stream)
        start_session(s); /* else session_start_if_waiting starts it */
}
