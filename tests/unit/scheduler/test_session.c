// SPDX-License-Identifier: Apache-2.0
/* Who gets a session, and what its Hello may cause. The bus and the log are played: what is proposed is counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/rules.h"
#include "runtime/base/clock.h"
#include "runtime/base/mem.h"
#include "scheduler/core/events.h"
#include "scheduler/plan/place_node.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/dispatch.h"
#include "scheduler/session/hello.h"
#include "scheduler/session/rounds.h"
#include "scheduler/session/session.h"
#include "scheduler/session/view.h"
#include "scheduler/session/volumes.h"
#include "scheduler/state/apply.h"
#include "scheduler/state/stay.h"

struct bus_conn {
    struct bus_peer peer;
    size_t queued;
};
struct bus_stream {
    struct bus_conn conn;
    const struct bus_stream_ops *ops;
    void *ctx;
    int failed;
    bool full;               /* it has no credit */
    unsigned sets, answers;  /* that it was sent */
    unsigned members;        /* the same */
    unsigned sets_at_answer; /* when the last one came */
    uint64_t last_idx;       /* as that has it */
};

static struct {
    struct sched sched;
    uv_loop_t loop;
    struct agents *agents;
    unsigned events;
    size_t statuses;        /* in the last entry that has some */
    unsigned proposed[512]; /* of each kind of entry */
    sched_cb raised;        /* waits for the log */
    void *raised_ctx;
    bool applies; /* what is proposed alone is applied, though its proposer hears that it was not */
    Orlop__Inventory says; /* of the next Hello */
    sched_cb synced;       /* the same */
    void *synced_ctx;
    sched_cb up; /* the same */
    bool takes_up, takes_register, confirms;
    sched_cb registered; /* the same, of the first such entry */
    void *registered_ctx;
    void (*confirmed)(void *ctx, int status);
    void *confirmed_ctx;
    enum view_news news;     /* for each node */
    const struct node *own;  /* but this one has news of its own */
    size_t set_bytes;        /* that stay in the queue of its connection */
    struct bus_stream asked; /* of a node, last */
} f;

static void apply_one(Orlop__Entry__WhatCase what, void *body);

/* --- the bus, the log and the others --- */

struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return &s->conn;
}
struct bus_peer bus_conn_peer(const struct bus_conn *c) {
    return c->peer;
}
void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}
void bus_stream_urgent(struct bus_stream *s) {
    (void) s;
}
int bus_send(struct bus_stream *s, const void *body, size_t len) {
    if (s->full) return -EAGAIN;
    if (!len) { /* as view_build below makes them */
        s->sets++;
        s->conn.queued += f.set_bytes;
        return 0;
    }
    Orlop__AgentDown *m = orlop__agent_down__unpack(NULL, len, body);
    if (m->what_case == ORLOP__AGENT_DOWN__WHAT_ANSWER) {
        s->answers++;
        s->sets_at_answer = s->sets;
        s->last_idx = m->answer->last_idx;
    }
    s->members += m->what_case == ORLOP__AGENT_DOWN__WHAT_MEMBERS;
    orlop__agent_down__free_unpacked(m, NULL);
    return 0;
}
int bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *m,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    (void) c, (void) method, (void) m;
    f.asked = (struct bus_stream){.ops = ops, .ctx = ctx};
    *ret = &f.asked;
    return 0;
}
void bus_cancel(struct bus_stream *s) {
    s->failed = -ECANCELED;
}
size_t bus_conn_queued(const struct bus_conn *c) {
    return c->queued;
}
void bus_end(struct bus_stream *s) {
    (void) s;
}
void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) fmt;
    s->failed = code;
}
int sched_propose(struct sched *s, Orlop__Entry *const *entries, size_t n, sched_cb cb, void *ctx) {
    (void) s;
    for (size_t i = 0; i < n; i++) f.proposed[entries[i]->what_case]++;
    f.raised = cb;
    f.raised_ctx = ctx;
    return 0;
}
int sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body, sched_cb cb,
                      void *ctx) {
    (void) s;
    f.proposed[what]++;
    if (f.applies) apply_one(what, body);
    if (what == ORLOP__ENTRY__WHAT_NODE_UP && f.takes_up) {
        f.up = cb;
        return 0;
    }
    if (what == ORLOP__ENTRY__WHAT_NODE_REGISTER && f.takes_register) {
        f.takes_register = false;
        f.registered = cb;
        f.registered_ctx = ctx;
        return 0;
    }
    if (what != ORLOP__ENTRY__WHAT_NODE_SYNC) return -EAGAIN;
    f.statuses = ((const Orlop__EntryNodeSync *) body)->n_tasks;
    f.synced = cb;
    f.synced_ctx = ctx;
    return 0;
}
int64_t sched_now_ms(struct sched *s) {
    return s->state.now_ms;
}
void events_note(struct events *e, const struct change *c) {
    (void) e;
    fail_msg("an event of kind %d", (int) c->kind);
}
void events_repeat(struct events *e, const struct change *c) {
    (void) e;
    assert_int_equal(c->kind, CHANGE_TENANT_LIMIT);
    f.events++;
}
void sched_acks_changed(struct sched *s) {
    (void) s;
}
void sched__soon(struct sched *s) {
    (void) s;
}
int store_confirm(struct store *s, void (*cb)(void *ctx, int status), void *ctx) {
    (void) s;
    f.confirmed = cb;
    f.confirmed_ctx = ctx;
    return f.confirms ? 0 : -EAGAIN;
}
struct host_ip bus_conn_peer_ip(const struct bus_conn *c) {
    (void) c;
    return (struct host_ip){0};
}
enum view_news view_news(const struct state *s, const struct node *n, uint64_t since) {
    (void) s, (void) since;
    return n == f.own ? VIEW_NEWS_OWN : f.news;
}
int view_build(const struct view_request *r, struct list *parts, bool *ret_any) {
    struct view_part *p = f.news ? mem_zalloc(sizeof *p) : NULL;
    (void) r;
    if (p) list_add_tail(parts, &p->link);
    *ret_any = p != NULL;
    return 0;
}
void view_shared_fini(struct view_shared *v) {
    (void) v;
}
void view_free_parts(struct list *parts) {
    list_each_safe (it, parts) mem_free(list_entry(it, struct view_part, link));
}

/* --- */

static int setup(void **state) {
    (void) state;
    memset(&f, 0, sizeof f);
    state_init(&f.sched.state);
    orlop__inventory__init(&f.says);
    f.sched.loop = &f.loop;
    assert_int_equal(uv_loop_init(&f.loop), 0);
    return agents_new(&f.sched, &f.agents);
}

static int teardown(void **state) {
    (void) state;
    agents_close(f.agents);
    (void) uv_run(&f.loop, UV_RUN_NOWAIT);
    agents_free(f.agents);
    state_fini(&f.sched.state);
    return uv_loop_close(&f.loop);
}

static void apply_one(Orlop__Entry__WhatCase what, void *body) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    struct err result = {0};
    e.what_case = what;
    e.leader_start = body;
    b.entries = list;
    b.n_entries = 1;
    assert_int_equal(apply_batch(&f.sched.state, f.sched.state.applied_idx + 1, &b, &result), 0);
    if (result.code) fail_msg("%s", result.text);
}

static void make_ca(void) {
    Orlop__StoredCa ca = ORLOP__STORED_CA__INIT;
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    ca.name = ca.cert = ca.key = "CA";
    e.add = &ca;
    apply_one(ORLOP__ENTRY__WHAT_CA, &e);
}

static void hello(struct bus_stream *s, char *node, Orlop__Version *acked) {
    static uint8_t store[16] = {1};
    Orlop__Hello h = ORLOP__HELLO__INIT;
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    size_t len;
    h.node = node;
    h.store = (ProtobufCBinaryData){sizeof store, store};
    h.boot = 1;
    h.inventory = &f.says;
    h.acked = acked;
    m.what_case = ORLOP__AGENT_UP__WHAT_HELLO;
    m.hello = &h;
    auto_free uint8_t *data = pb_pack(&m.base, &len);
    session_new(f.agents, s, session_dispatch);
    s->ops->data(s->ctx, s, data, len);
}

static void close_stream(struct bus_stream *s) {
    static const struct err gone = {.code = -ECONNRESET, .text = "gone"};
    s->ops->closed(s->ctx, s, &gone);
}

/* A follower lets a scheduler in that it does not know: it can hear of it only that way. */
static void test_who_is_not_known_gets_no_session_of_the_leader(void **state) {
    (void) state;
    struct bus_stream s = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_SCHEDULER, .id = 7}};
    snprintf(s.conn.peer.name, sizeof s.conn.peer.name, "ghost");
    make_ca();
    hello(&s, "ghost", NULL);
    assert_int_equal(s.failed, 0);
    f.sched.ready = true;
    session_lead(s.ctx);
    assert_int_equal(s.failed, -EKEYREVOKED);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_NODE_REGISTER], 0);
    close_stream(&s);
}

static const Orlop__Members *one_member(void *ctx, struct arena *a) {
    static Orlop__Member one = ORLOP__MEMBER__INIT, *list[] = {&one};
    static Orlop__Members all = ORLOP__MEMBERS__INIT;
    (void) ctx, (void) a;
    all.members = list;
    all.n_members = 1;
    return &all;
}

/* Who leads may have joined while the node was off. */
static void test_a_follower_tells_who_the_schedulers_are(void **state) {
    (void) state;
    struct bus_stream s = {.conn.peer.uid = 0};
    agents_know_members(f.agents, one_member, NULL);
    hello(&s, "n1", NULL);
    assert_int_equal(s.members, 1);
    agents_tell_members(f.agents);
    assert_int_equal(s.members, 2);
    close_stream(&s);
}

/* After a restore it may know a higher incarnation than the backup: once, or it would keep all others busy. */
static void test_the_incarnation_is_raised_once_for_a_node(void **state) {
    (void) state;
    struct bus_stream first = {.conn.peer.uid = 0}, second = first, third = first;
    Orlop__Version v = ORLOP__VERSION__INIT;
    f.sched.ready = f.sched.state.restored = true;
    f.sched.restores = 1;
    v.inc = 2;
    hello(&first, "n1", &v);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_INCARNATION], 3);
    f.raised(f.raised_ctx, 0, 1);
    close_stream(&first);
    v.inc = 5;
    hello(&second, "n1", &v);
    assert_int_equal(second.failed, -ESTALE);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_INCARNATION], 3);
    close_stream(&second);
    f.sched.restores++;
    hello(&third, "n1", &v);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_INCARNATION], 3 + 6);
    f.raised(f.raised_ctx, 0, 2);
    close_stream(&third);
}

static void sync_node(char *node) {
    static uint8_t store[16] = {1};
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__EntryNodeRegister r = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__EntryNodeSync e = ORLOP__ENTRY_NODE_SYNC__INIT;
    r.node = e.node = node;
    r.store = (ProtobufCBinaryData){sizeof store, store};
    r.inventory = &inventory;
    r.boot = 1;
    apply_one(ORLOP__ENTRY__WHAT_NODE_REGISTER, &r);
    apply_one(ORLOP__ENTRY__WHAT_NODE_SYNC, &e);
}

/* Also those that have joined since the backup was made. */
static void test_a_restore_is_over_when_all_have_been_here(void **state) {
    (void) state;
    uint8_t key[CERT_KEY_LEN] = {1};
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal e = ORLOP__ENTRY_PRINCIPAL__INIT;
    p.name = "n2";
    p.role = "node";
    p.id = 1;
    p.key = (ProtobufCBinaryData){sizeof key, key};
    e.principal = &p;
    apply_one(ORLOP__ENTRY__WHAT_PRINCIPAL, &e);
    f.sched.state.inc = 3;
    f.sched.state.rules = RULES_NEWEST;
    f.sched.state.restored = true;
    sync_node("n1");
    assert_true(f.sched.state.restored);
    sync_node("n2");
    assert_false(f.sched.state.restored);
}

/* A plain node, n2, with its certificate, beside n1. */
static struct bus_stream plain_node(void) {
    uint8_t key[CERT_KEY_LEN] = {1};
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal e = ORLOP__ENTRY_PRINCIPAL__INIT;
    p.name = "n2";
    p.role = "node";
    p.id = 1;
    p.key = (ProtobufCBinaryData){sizeof key, key};
    e.principal = &p;
    make_ca();
    apply_one(ORLOP__ENTRY__WHAT_PRINCIPAL, &e);
    sync_node("n1");
    f.sched.ready = f.applies = true;
    return (struct bus_stream){
        .conn.peer = {.uid = (uid_t) -1, .role = ROLE_NODE, .id = 1, .name = "n2"}};
}

static int come(struct bus_stream s) {
    hello(&s, "n2", NULL);
    close_stream(&s);
    return s.failed;
}

static uint64_t permille_of(const struct node *n) {
    struct filling full = place__filling(n);
    return full.has.memory_bytes * 1000 / full.memory_bytes;
}

/* As another one, or as the emptiest, it would get their containers and secrets. */
static void test_a_plain_node_is_what_it_was_when_it_joined(void **state) {
    const struct bus_stream s = plain_node();
    (void) state;
    f.says.hostname = "own";
    f.says.memory_bytes = 1000 << 20;
    f.says.cpu_millis = 1000;
    (void) come(s);
    struct node *n = state_node(&f.sched.state, "n2");
    n->memory_reserved_bytes = 500 << 20;
    f.says.hostname = "N1";
    for (int i = 0; i < 2; i++) {
        f.says.believed_memory_bytes = f.says.memory_bytes *= 10;
        (void) come(s);
        assert_string_equal(n->inventory->hostname, "own");
        assert_int_equal(permille_of(n), 500);
    }
    f.says.hostname = "new";
    n->mode = ORLOP__NODE_MODE__NODE_CORDONED;
    (void) come(s);
    assert_string_equal(n->inventory->hostname, "new");
    assert_int_equal(permille_of(n), 5);
}

/* --- a node that was taken over --- */

/* n2 says that it has the address of n1, which is down. Before the log has that, n1 comes back, or n2 is welcomed
 * with another Hello. */
static void check_race_for_an_address(bool takes_it_back) {
    enum { ADDRESS = 0x0a000001 };
    struct bus_stream first = plain_node(), second = first, third = first, owner = {0};
    for (int i = 0; i < 2; i++) (void) come(first); /* from then on the same Hello needs no entry */
    f.applies = false;
    f.takes_register = true;
    state_node(&f.sched.state, "n1")->inventory->address = f.says.address = ADDRESS;
    hello(&first, "n2", NULL);
    if (!takes_it_back) hello(&owner, "n1", NULL);
    f.says.address = 0;
    if (takes_it_back) hello(&second, "n2", NULL);
    struct bus_stream *last = takes_it_back ? &second : &first;
    assert_int_equal(last->failed, 0);
    state_node(&f.sched.state, "n2")->inventory->address = ADDRESS;
    f.registered(f.registered_ctx, 0, 1);
    assert_int_equal(last->failed, -EAGAIN);
    f.says.address = ADDRESS;
    if (takes_it_back) hello(&owner, "n1", NULL);
    assert_int_equal(owner.failed, 0);
    f.applies = true;
    (void) come(third);
    assert_int_equal(state_node(&f.sched.state, "n2")->inventory->address, 0);
    close_stream(&first);
    if (takes_it_back) close_stream(&second);
    close_stream(&owner);
}

/* n1 took it while n2 was down, and has been down since. It is not back with it, though the log has not heard that yet. */
static void test_a_node_keeps_its_address_when_a_rival_returns(void **state) {
    enum { ADDRESS = 0x0a000001 };
    struct bus_stream rival = plain_node(), owner = {.conn.peer = rival.conn.peer};
    (void) state;
    f.says.address = ADDRESS;
    (void) come(rival);
    state_node(&f.sched.state, "n2")->up = true;
    state_node(&f.sched.state, "n1")->inventory->address = ADDRESS;
    rival = (struct bus_stream){0};
    f.applies = false;
    f.takes_register = true;
    f.says.address = 0;
    hello(&rival, "n1", NULL);
    f.applies = true;
    f.says.address = ADDRESS;
    (void) come(owner);
    assert_int_equal(state_node(&f.sched.state, "n2")->inventory->address, ADDRESS);
    close_stream(&rival);
    f.registered(f.registered_ctx, -EAGAIN, 0);
}

static void test_an_address_is_not_won_in_a_race(void **state) {
    (void) state;
    check_race_for_an_address(false);
}

static void test_an_address_is_not_won_by_an_earlier_session(void **state) {
    (void) state;
    check_race_for_an_address(true);
}

static void say(struct bus_stream *s, Orlop__AgentUp__WhatCase what, void *body) {
    Orlop__AgentUp m = ORLOP__AGENT_UP__INIT;
    size_t len;
    m.inc = f.sched.state.inc;
    m.session = ((struct session *) s->ctx)->number;
    m.what_case = what;
    m.hello = body; /* all members of the union are pointers to messages */
    auto_free uint8_t *data = pb_pack(&m.base, &len);
    s->ops->data(s->ctx, s, data, len);
}

/* NODE, which is up, has a new session S. It reports a task that is not its own. */
static void begin_session_of(struct bus_stream *s, char *node) {
    Orlop__TaskStatus other = ORLOP__TASK_STATUS__INIT, *list[] = {&other};
    Orlop__Report report = ORLOP__REPORT__INIT;
    if (!state_node(&f.sched.state, node)) sync_node(node);
    state_node(&f.sched.state, node)->up = f.sched.ready = true;
    state_node(&f.sched.state, node)->returning_idx = 0;
    *s = (struct bus_stream){0};
    hello(s, node, NULL);
    other.task = "1.2.3";
    other.state = ORLOP__TASK_STATE__RUNNING;
    report.tasks = list;
    report.n_tasks = 1;
    say(s, ORLOP__AGENT_UP__WHAT_REPORT, &report);
    assert_int_equal(s->failed, 0);
}

static void begin_session(struct bus_stream *s) {
    begin_session_of(s, "n1");
}

static void sync_is_applied(void) {
    f.synced(f.synced_ctx, 0, f.sched.state.applied_idx);
    agents_push(f.agents, false);
}

/* The next look at the leases, AGENTS_VIEW_LAG_MS later, with n1 just heard. */
static void tick(void) {
    struct agent *g = agents__agent(f.agents, "n1");
    g->heard_ms = f.agents->tick_due_ms = clock_mono_ms() + AGENTS_VIEW_LAG_MS;
    if (g->lag.since_ms) g->lag.since_ms -= AGENTS_VIEW_LAG_MS + 1;
    f.agents->tick.timer_cb(&f.agents->tick);
}

/* Addresses, drains and `down` wait for all nodes. */
static void test_a_node_does_not_keep_all_waiting_by_new_sessions(void **state) {
    (void) state;
    struct bus_stream s;
    begin_session(&s);
    sync_is_applied();
    uint64_t acked = agents_acked_idx(f.agents);
    assert_int_equal(acked, f.sched.state.applied_idx);
    tick();
    tick();
    close_stream(&s);
    begin_session(&s);
    assert_int_equal(agents_acked_idx(f.agents), acked);
    f.sched.state.applied_idx++;
    tick();
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_NODE_DOWN], 0);
    tick();
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_NODE_DOWN], 1);

    /* Back again, it holds up nothing of the time when it was down. */
    struct node *n = state_node(&f.sched.state, "n1");
    n->up = false;
    n->returning_idx = f.sched.state.applied_idx += 10;
    assert_int_equal(agents_acked_idx(f.agents), n->returning_idx - 1);
    sync_is_applied();
    close_stream(&s);
}

static void test_a_node_fills_neither_log_nor_events(void **state) {
    (void) state;
    struct bus_stream s;
    uint8_t client[16] = {1};
    char *names[] = {"acme", "acme", "nobody"};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = 1;
    t.name = names[0];
    q.request = &id;
    q.wanted = &t;
    q.create = true;
    apply_one(ORLOP__ENTRY__WHAT_TENANT_SET, &q);
    begin_session(&s);
    sync_is_applied();
    assert_int_equal(f.statuses, 0);
    h.crowded = names;
    h.n_crowded = array_len(names);
    for (int i = 0; i < 3; i++) say(&s, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    assert_int_equal(f.events, 1);
    close_stream(&s);
}

static void test_a_volume_is_found_once(void **state) {
    (void) state;
    struct bus_stream s;
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *list[] = {&v, &v, &v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    size_t len;
    begin_session(&s);
    sync_is_applied();
    v.name = "data";
    assert_int_equal(stay_remember(&f.sched.state, v.name, "n1", 0), 0);
    stay_set_lost(&f.sched.state, v.name, true);
    session_find_volumes(s.ctx);
    m.volumes = list;
    m.n_volumes = array_len(list);
    auto_free uint8_t *data = pb_pack(&m.base, &len);
    f.asked.ops->data(f.asked.ctx, &f.asked, data, len);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_VOLUME], 1);
    assert_non_null(f.raised); /* all that are found are one proposal */
    f.raised(f.raised_ctx, 0, 0);
    close_stream(&f.asked);
    close_stream(&s);
}

/* The question holds all of its session, and a node may begin one after the other. */
static void test_a_question_ends_with_its_session(void **state) {
    (void) state;
    struct bus_stream first, second;
    begin_session(&first);
    sync_is_applied();
    state_node(&f.sched.state, "n1")->has_lost = true;
    session_find_volumes(first.ctx);
    assert_true(f.asked.ops && !f.asked.failed);
    begin_session(&second);
    int ended = f.asked.failed;
    sync_is_applied();
    close_stream(&f.asked);
    close_stream(&first);
    close_stream(&second);
    assert_int_equal(ended, -ECANCELED);
}

/* Two bytes of a message take dozens once it is decoded. */
static void test_unknown_fields_of_a_node_are_not_kept(void **state) {
    (void) state;
    struct bus_stream s = {0};
    ProtobufCMessageUnknownField unknown = {9999, PROTOBUF_C_WIRE_TYPE_VARINT, 1, (uint8_t[]){1}};
    f.says.base.unknown_fields = &unknown;
    f.says.base.n_unknown_fields = 1;
    hello(&s, "n1", NULL);
    unsigned kept = ((struct session *) s.ctx)->hello->inventory->base.n_unknown_fields;
    close_stream(&s);
    assert_int_equal(kept, 0);
}

/* Each is a note for people, and is held against each subnet that is free. */
static void test_a_node_reaches_no_more_than_a_machine_can(void **state) {
    static Orlop__Reach all = ORLOP__REACH__INIT, *list[REACH_MAX + 1];
    (void) state;
    for (size_t i = 0; i < array_len(list); i++) list[i] = &all;
    f.says.reaches = list;
    for (f.says.n_reaches = REACH_MAX; f.says.n_reaches <= REACH_MAX + 1; f.says.n_reaches++) {
        struct bus_stream s = {0};
        hello(&s, "n1", NULL);
        assert_int_equal(s.failed, f.says.n_reaches > REACH_MAX ? -EINVAL : 0);
        close_stream(&s);
    }
}

static struct bus_stream of_plain_node(const char *name) {
    struct bus_stream s = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_NODE}};
    snprintf(s.conn.peer.name, sizeof s.conn.peer.name, "%s", name);
    return s;
}

/* Each Hello may be an entry of the log, and a whole view. */
static void test_a_plain_node_has_a_share_of_hellos(void **state) {
    (void) state;
    struct bus_stream s, waiting[9];
    for (int i = 0; i == 0 || !s.failed; i++) {
        assert_true(i < 1000);
        s = of_plain_node("n1");
        hello(&s, "n1", NULL);
        close_stream(&s);
    }
    assert_int_equal(s.failed, -EBUSY);
    /* Another one has its own, and few at a time. */
    for (size_t i = 0; i < array_len(waiting); i++) {
        waiting[i] = of_plain_node("n2");
        hello(&waiting[i], "n2", NULL);
        assert_int_equal(waiting[i].failed, i + 1 < array_len(waiting) ? 0 : -EBUSY);
    }
    for (size_t i = 0; i < array_len(waiting); i++) close_stream(&waiting[i]);
}

static void test_a_plain_node_has_a_share_of_bytes_and_requests(void **state) {
    (void) state;
    const struct bus_peer plain = of_plain_node("n1").conn.peer, own = {.uid = 0};
    for (enum agents_share what = AGENTS_SHARE_MESSAGES; what < AGENTS_SHARE__COUNT; what++) {
        int n = 0;
        while (agents_afford(f.agents, &plain, what, BUS_FRAME_MAX)) assert_true(++n < 1000);
        assert_true(n > 0); /* the largest that there may be has room */
        assert_true(agents_afford(f.agents, &own, what, BUS_FRAME_MAX));
    }
}

/* --- sets take turns --- */

enum { MANY = 2 * ROUNDS_SETS };
static struct bus_stream many[MANY];

/* N nodes that have all there is; from now on each entry is news for them. */
static void begin_sessions(size_t n) {
    char name[32];
    for (size_t i = 0; i < n; i++) {
        snprintf(name, sizeof name, "n%zu", i);
        begin_session_of(&many[i], name);
        sync_is_applied();
    }
    f.news = VIEW_NEWS_OTHERS;
}

static void end_sessions(size_t n) {
    for (size_t i = 0; i < n; i++) close_stream(&many[i]);
}

static void pass_entries(unsigned n) {
    for (unsigned i = 0; i < n; i++) {
        f.sched.state.applied_idx++;
        agents_push(f.agents, false);
    }
}

static void say_applied(struct bus_stream *s) {
    Orlop__Applied m = ORLOP__APPLIED__INIT;
    m.idx = ((struct session *) s->ctx)->sent_idx;
    say(s, ORLOP__AGENT_UP__WHAT_APPLIED, &m);
}

static void say_heartbeat(struct bus_stream *s) {
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    say(s, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    if (f.confirms) f.confirmed(f.confirmed_ctx, 0);
}

static void test_a_node_dictates_no_command(void **state) {
    static char *const cases[][2] = {
        {"ufw allow PORT/PROTOCOL"},
        {"nft insert rule inet my-table in_1 PROTOCOL dport PORT accept"},
        {"ufw allow PORT/PROTOCOL; true", "see its manual"},
        {"nft insert rule inet t $(true) PROTOCOL dport PORT accept", "see its manual"},
        {"nft insert rule inet", "see its manual"}};
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    Orlop__Firewall wall = ORLOP__FIREWALL__INIT;
    (void) state;
    begin_sessions(1);
    h.firewall = &wall;
    wall.name = "ufw";
    for (size_t i = 0; i < array_len(cases); i++) {
        wall.command = cases[i][0];
        say(&many[0], ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
        assert_string_equal(agents_firewall_of(f.agents, "n0")->command,
                            cases[i][cases[i][1] != NULL]);
    }
    end_sessions(1);
}

static unsigned count_sets(void) {
    unsigned n = 0;
    for (size_t i = 0; i < MANY; i++) n += many[i].sets;
    return n;
}

static void test_a_node_gets_no_more_sets_than_it_applies(void **state) {
    (void) state;
    begin_sessions(1);
    pass_entries(100);
    assert_int_equal(many[0].sets, 1);
    say_applied(&many[0]);
    assert_int_equal(agents_acked_idx(f.agents), f.sched.state.applied_idx - 99);
    agents_push(f.agents, false);
    assert_int_equal(many[0].sets, 2);
    assert_int_equal(((struct session *) many[0].ctx)->sent_idx, f.sched.state.applied_idx);
    f.own = state_node(&f.sched.state, "n0");
    pass_entries(100);
    assert_int_equal(many[0].sets, 1 + ROUNDS_AHEAD);
    f.own = NULL;
    say_heartbeat(&many[0]); /* it lives, and cannot apply them */
    pass_entries(100);
    assert_int_equal(many[0].sets, 2 + ROUNDS_AHEAD);
    end_sessions(1);
}

static void test_nodes_take_turns_and_own_news_is_first(void **state) {
    (void) state;
    begin_sessions(MANY);
    f.set_bytes = ROUNDS_SHORT_BYTES + 1;
    f.own = state_node(&f.sched.state, "n127");
    pass_entries(1);
    assert_int_equal(count_sets(), ROUNDS_SETS);
    assert_int_equal(many[MANY - 1].sets, 1);
    assert_true(uv_is_active((uv_handle_t *) &f.agents->rounds));
    f.own = NULL;
    for (size_t i = 0; i < MANY; i++) say_applied(&many[i]);
    pass_entries(1);
    for (size_t i = 0; i < MANY; i++) assert_int_equal(many[i].sets, 1);
    end_sessions(MANY);
}

static void test_short_sets_go_in_one_turn(void **state) {
    (void) state;
    begin_sessions(MANY);
    f.set_bytes = ROUNDS_SHORT_BYTES / 2;
    pass_entries(1);
    assert_int_equal(count_sets(), MANY);
    end_sessions(MANY);
}

static void test_sets_wait_until_those_before_have_left(void **state) {
    (void) state;
    begin_sessions(MANY);
    f.set_bytes = ROUNDS_UNSENT_BYTES / 4;
    f.sched.state.applied_idx++;
    assert_true(rounds_serve(f.agents, 0, false) && rounds_serve(f.agents, 1, false));
    assert_int_equal(count_sets(), 4);
    many[0].conn.queued = 0;
    assert_true(rounds_serve(f.agents, 1, false));
    assert_int_equal(count_sets(), 5);
    assert_true(rounds_serve(f.agents, 1 + ROUNDS_UNSENT_MS, false)); /* these do not read */
    assert_int_equal(count_sets(), 9);
    end_sessions(MANY);
}

static void test_a_long_round_waits_a_moment_for_the_planner(void **state) {
    (void) state;
    begin_sessions(MANY);
    f.set_bytes = ROUNDS_SHORT_BYTES + 1;
    f.own = state_node(&f.sched.state, "n7");
    f.sched.state.applied_idx++;
    assert_true(rounds_serve(f.agents, 1, true) && rounds_serve(f.agents, ROUNDS_PLANS_MS, true));
    assert_true(count_sets() == 1 && many[7].sets == 1);
    assert_true(rounds_serve(f.agents, 1 + ROUNDS_PLANS_MS, true));
    assert_false(rounds_serve(f.agents, 1 + ROUNDS_PLANS_MS, true));
    assert_int_equal(count_sets(), MANY);
    end_sessions(MANY);
}

static void test_the_answer_to_a_heartbeat_overtakes_sets(void **state) {
    struct bus_stream *s = &many[0];
    (void) state;
    begin_sessions(1);
    f.confirms = s->full = true;
    pass_entries(1);
    for (int i = 0; i < 100; i++) say_heartbeat(s);
    s->full = false;
    s->ops->writable(s->ctx, s);
    assert_true(s->answers == 1 && s->sets_at_answer == 0 && s->sets == 1);
    assert_true(s->last_idx < f.sched.state.applied_idx); /* else it would ask for a full set */
    say_heartbeat(s);
    assert_int_equal(s->last_idx, f.sched.state.applied_idx);
    end_sessions(1);
}

static void test_a_lease_is_proposed_once_at_a_time(void **state) {
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    unsigned *proposed = &f.proposed[ORLOP__ENTRY__WHAT_NODE_UP];
    (void) state;
    begin_sessions(2);
    state_node(&f.sched.state, "n0")->up = true;
    *proposed = 0;
    h.leased = f.takes_up = true;
    for (int i = 0; i < 5; i++) say(many, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    assert_int_equal(*proposed, 1);
    f.up(many->ctx, -ENOSPC, 0);
    say(many, ORLOP__AGENT_UP__WHAT_HEARTBEAT, &h);
    assert_int_equal(*proposed, 2);
    void *session = many->ctx;
    end_sessions(2);
    f.up(session, 0, 0);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_who_is_not_known_gets_no_session_of_the_leader),
        TEST(test_a_follower_tells_who_the_schedulers_are),
        TEST(test_the_incarnation_is_raised_once_for_a_node),
        TEST(test_a_restore_is_over_when_all_have_been_here),
        TEST(test_a_plain_node_is_what_it_was_when_it_joined),
        TEST(test_an_address_is_not_won_in_a_race),
        TEST(test_an_address_is_not_won_by_an_earlier_session),
        TEST(test_a_node_keeps_its_address_when_a_rival_returns),
        TEST(test_a_node_does_not_keep_all_waiting_by_new_sessions),
        TEST(test_a_node_fills_neither_log_nor_events),
        TEST(test_a_volume_is_found_once),
        TEST(test_a_question_ends_with_its_session),
        TEST(test_unknown_fields_of_a_node_are_not_kept),
        TEST(test_a_node_reaches_no_more_than_a_machine_can),
        TEST(test_a_plain_node_has_a_share_of_hellos),
        TEST(test_a_plain_node_has_a_share_of_bytes_and_requests),
        TEST(test_a_node_gets_no_more_sets_than_it_applies),
        TEST(test_a_node_dictates_no_command),
        TEST(test_nodes_take_turns_and_own_news_is_first),
        TEST(test_short_sets_go_in_one_turn),
        TEST(test_sets_wait_until_those_before_have_left),
        TEST(test_a_long_round_waits_a_moment_for_the_planner),
        TEST(test_the_answer_to_a_heartbeat_overtakes_sets),
        TEST(test_a_lease_is_proposed_once_at_a_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
