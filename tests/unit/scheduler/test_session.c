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
#include "runtime/base/mem.h"
#include "scheduler/core/events.h"
#include "scheduler/plan/place_node.h"
#include "scheduler/session/address.h"
#include "scheduler/session/dispatch.h"
#include "scheduler/session/hello.h"
#include "scheduler/session/session.h"
#include "scheduler/session/view.h"
#include "scheduler/state/apply.h"

struct bus_conn {
    struct bus_peer peer;
};
struct bus_stream {
    struct bus_conn conn;
    const struct bus_stream_ops *ops;
    void *ctx;
    int failed;
};

static struct {
    struct sched sched;
    struct agents agents;
    struct agent agent;
    unsigned proposed[512]; /* of each kind of entry */
    sched_cb raised;        /* waits for the log */
    void *raised_ctx;
    bool applies; /* what is proposed alone is applied, though its proposer hears that it was not */
    Orlop__Inventory says; /* of the next Hello */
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
    (void) s, (void) body, (void) len;
    return 0;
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
    (void) s, (void) cb, (void) ctx;
    f.proposed[what]++;
    if (f.applies) apply_one(what, body);
    return -EAGAIN;
}
int64_t sched_now_ms(struct sched *s) {
    return s->state.now_ms;
}
void events_note(struct events *e, const struct change *c) {
    fail_msg("event %d at %p", (int) c->kind, (void *) e);
}
void sched_acks_changed(struct sched *s) {
    (void) s;
}
int store_confirm(struct store *s, void (*cb)(void *ctx, int status), void *ctx) {
    (void) s, (void) cb, (void) ctx;
    return -EAGAIN;
}
void agents__renew_all(struct agents *a) {
    (void) a;
}
struct agent *agents__agent(struct agents *a, const char *node) {
    (void) a, (void) node;
    return &f.agent;
}
bool agents__keeps_lease(const struct agent *g, int64_t now) {
    (void) g, (void) now;
    return true;
}
bool agents__is_plain(const struct agents *a, const struct bus_peer *p) {
    (void) a;
    return p->uid == (uid_t) -1;
}
struct host_ip bus_conn_peer_ip(const struct bus_conn *c) {
    (void) c;
    return (struct host_ip){0};
}
void address_check(struct session *s) {
    (void) s;
}
void address_claim(struct session *s) {
    (void) s;
}
bool view_has_news(const struct state *s, const struct node *n, uint64_t since) {
    (void) s, (void) n, (void) since;
    return false;
}
int view_build(const struct view_request *r, struct list *parts, bool *ret_any) {
    (void) r, (void) parts, (void) ret_any;
    return 0;
}
void view_free_parts(struct list *parts) {
    (void) parts;
}

/* --- */

static int setup(void **state) {
    (void) state;
    memset(&f, 0, sizeof f);
    state_init(&f.sched.state);
    orlop__inventory__init(&f.says);
    f.agents.sched = &f.sched;
    list_init(&f.agents.sessions);
    return 0;
}

static int teardown(void **state) {
    (void) state;
    state_fini(&f.sched.state);
    return 0;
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
    session_new(&f.agents, s, session_dispatch);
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

/* After a restore it may know a higher incarnation than the backup: once, or it would keep all others busy. */
static void test_the_incarnation_is_raised_once_for_a_node(void **state) {
    (void) state;
    struct bus_stream first = {.conn.peer.uid = 0}, second = first, third = first;
    Orlop__Version v = ORLOP__VERSION__INIT;
    f.sched.ready = f.sched.state.restored = true;
    f.sched.restores = 1;
    assert_int_equal(map_set(&f.agents.by_node, "n1", &f.agent), 0);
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
    map_fini(&f.agents.by_node);
}

static void sync_node(char *node) {
    static uint8_t store[16] = {1};
    Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    Orlop__EntryNodeRegister r = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__EntryNodeSync e = ORLOP__ENTRY_NODE_SYNC__INIT;
    r.node = e.node = node;
    r.store = (ProtobufCBinaryData){sizeof store, store};
    r.inventory = &inventory;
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
        assert_int_equal(place__filling(NULL, n).permille, 500);
    }
    f.says.hostname = "new";
    n->mode = ORLOP__NODE_MODE__NODE_CORDONED;
    (void) come(s);
    assert_string_equal(n->inventory->hostname, "new");
    assert_int_equal(place__filling(NULL, n).permille, 5);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_who_is_not_known_gets_no_session_of_the_leader, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_incarnation_is_raised_once_for_a_node, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_restore_is_over_when_all_have_been_here, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_plain_node_is_what_it_was_when_it_joined, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
