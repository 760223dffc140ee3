// SPDX-License-Identifier: Apache-2.0
/* Who gets a session, and what its Hello may cause. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/plan/place_node.h"
#include "scheduler/session/agents.h"
#include "scheduler/session/hello.h"
#include "scheduler/session/session.h"
#include "scheduler/session/volumes.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/tables.h"
#include "session_rig.h"

static void make_ca(void) {
    Orlop__StoredCa ca = ORLOP__STORED_CA__INIT;
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    ca.name = ca.cert = ca.key = "CA";
    e.add = &ca;
    apply_one(ORLOP__ENTRY__WHAT_CA, &e);
}

/* A follower lets a scheduler in that it does not know: it can hear of it only that way. */
static void test_who_is_not_known_gets_no_session_of_the_leader(void **) {
    struct bus_stream s = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_SCHEDULER, .id = 7}};
    snprintf(s.conn.peer.name, sizeof s.conn.peer.name, "ghost");
    make_ca();
    hello(&s, "ghost", NULL);
    assert_int_equal(s.failed, 0);
    f.sched.ready = true;
    session_start_if_waiting(s.ctx);
    assert_int_equal(s.failed, -EKEYREVOKED);
    assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_NODE_REGISTER], 0);
    close_stream(&s);
}

static void test_an_older_release_gets_no_session(void **) {
    const struct {
        uint32_t node, cluster;
        bool is_refused;
    } cases[] = {{STATE_VERSION_PREVIOUS - 1, STATE_VERSION_PREVIOUS, true},
                 {STATE_VERSION_PREVIOUS, STATE_VERSION_NEWEST, true},
                 {STATE_VERSION_PREVIOUS, STATE_VERSION_PREVIOUS, false}};
    f.sched.ready = true;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct bus_stream s = {.conn.peer.uid = 0};
        f.says.rules = cases[i].node;
        f.sched.state.rules = cases[i].cluster;
        hello(&s, "n1", NULL);
        assert_int_equal(s.failed == -ENOTSUP, cases[i].is_refused);
        assert_int_equal(f.proposed[ORLOP__ENTRY__WHAT_NODE_REGISTER], !cases[i].is_refused);
        close_stream(&s);
    }
}

static const Orlop__Members *one_member(void *, struct arena *) {
    static Orlop__Member one = ORLOP__MEMBER__INIT, *list[] = {&one};
    static Orlop__Members all = ORLOP__MEMBERS__INIT;
    all.members = list;
    all.n_members = 1;
    return &all;
}

/* Who leads may have joined while the node was off. */
static void test_a_follower_tells_who_the_schedulers_are(void **) {
    struct bus_stream s = {.conn.peer.uid = 0};
    agents_know_members(f.agents, one_member, NULL);
    hello(&s, "n1", NULL);
    assert_int_equal(s.members, 1);
    agents_send_members(f.agents);
    assert_int_equal(s.members, 2);
    close_stream(&s);
}

/* After a restore it may know a higher incarnation than the backup: once, or it would keep all others busy. */
static void test_the_incarnation_is_raised_once_for_a_node(void **) {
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

/* Also those that have joined since the backup was made. */
static void test_a_restore_is_over_when_all_have_been_here(void **) {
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
    f.sched.state.rules = STATE_VERSION_NEWEST;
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
    struct utilization full = place__utilization(n);
    return full.has.memory_bytes * 1000 / full.memory_bytes;
}

/* As another one, or as the emptiest, it would get their containers and secrets. */
static void test_a_plain_node_is_what_it_was_when_it_joined(void **) {
    const struct bus_stream s = plain_node();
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
static void test_a_node_keeps_its_address_when_a_rival_returns(void **) {
    enum { ADDRESS = 0x0a000001 };
    struct bus_stream rival = plain_node(), owner = {.conn.peer = rival.conn.peer};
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

static void test_an_address_is_not_won_in_a_race(void **) {
    check_race_for_an_address(false);
}

static void test_an_address_is_not_won_by_an_earlier_session(void **) {
    check_race_for_an_address(true);
}

static void begin_session(struct bus_stream *s) {
    begin_session_of(s, "n1");
}

/* The next look at the leases, AGENTS_VIEW_LAG_MS later, with n1 just heard. */
static void tick(void) {
    struct agent *g = agents__find_or_create(f.agents, "n1");
    g->heard_ms = f.agents->tick_due_ms = clock_mono_ms() + AGENTS_VIEW_LAG_MS;
    if (g->lag.since_ms) g->lag.since_ms -= AGENTS_VIEW_LAG_MS + 1;
    f.agents->tick.fn(f.agents);
}

/* Addresses, drains and `down` wait for all nodes. */
static void test_a_node_does_not_keep_all_waiting_by_new_sessions(void **) {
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

static void test_a_node_fills_neither_log_nor_events(void **) {
    struct bus_stream s;
    uint8_t client[16] = {1};
    const char *names[] = {"acme", "acme", "nobody"};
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

static void test_a_volume_is_found_once(void **) {
    struct bus_stream s;
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *list[] = {&v, &v, &v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    size_t len;
    begin_session(&s);
    sync_is_applied();
    v.name = "data";
    assert_int_equal(locality_record_volume_node(&f.sched.state, v.name, "n1", 0), 0);
    locality_set_lost(&f.sched.state, v.name, true);
    session_search_lost_volumes(s.ctx);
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
static void test_a_question_ends_with_its_session(void **) {
    struct bus_stream first, second;
    begin_session(&first);
    sync_is_applied();
    state_node(&f.sched.state, "n1")->has_lost = true;
    session_search_lost_volumes(first.ctx);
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
static void test_unknown_fields_of_a_node_are_not_kept(void **) {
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
static void test_a_node_reaches_no_more_than_a_machine_can(void **) {
    static Orlop__Reach all = ORLOP__REACH__INIT, *list[HOST_SUBNETS_MAX + 1];
    for (size_t i = 0; i < array_len(list); i++) list[i] = &all;
    f.says.reaches = list;
    for (f.says.n_reaches = HOST_SUBNETS_MAX; f.says.n_reaches <= HOST_SUBNETS_MAX + 1;
         f.says.n_reaches++) {
        struct bus_stream s = {0};
        hello(&s, "n1", NULL);
        assert_int_equal(s.failed, f.says.n_reaches > HOST_SUBNETS_MAX ? -EINVAL : 0);
        close_stream(&s);
    }
}

static void test_a_full_cluster_accepts_only_its_own_nodes(void **) {
    struct bus_stream known = {0}, another = {0};
    char name[32];
    f.sched.ready = true;
    sync_node("n1");
    while (map_len(&f.sched.state.nodes) < NODE_PATH_NODES_MAX) {
        struct node *n;
        snprintf(name, sizeof name, "node%zu", map_len(&f.sched.state.nodes));
        assert_int_equal(state__add_node(&f.sched.state, name, &n), 0);
        assert_int_equal(state__set_node_inventory(n, NULL), 0);
    }
    hello(&another, "another", NULL);
    hello(&known, "n1", NULL);
    assert_int_equal(another.failed, -ENOSPC);
    assert_int_equal(known.failed, 0);
    close_stream(&another);
    close_stream(&known);
}

static struct bus_stream of_plain_node(const char *name) {
    struct bus_stream s = {.conn.peer = {.uid = (uid_t) -1, .role = ROLE_NODE}};
    snprintf(s.conn.peer.name, sizeof s.conn.peer.name, "%s", name);
    return s;
}

/* Each Hello may be an entry of the log, and a whole view. */
static void test_a_plain_node_has_a_share_of_hellos(void **) {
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

static void test_a_plain_node_has_a_share_of_bytes_and_requests(void **) {
    const struct bus_peer plain = of_plain_node("n1").conn.peer, own = {.uid = 0};
    for (enum agents_share what = AGENTS_SHARE_MESSAGES; what < AGENTS_SHARE__COUNT; what++) {
        int n = 0;
        while (agents_within_rate(f.agents, &plain, what, BUS_FRAME_MAX)) assert_true(++n < 1000);
        assert_true(n > 0); /* the largest that there may be has room */
        assert_true(agents_within_rate(f.agents, &own, what, BUS_FRAME_MAX));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_who_is_not_known_gets_no_session_of_the_leader),
        TEST(test_a_full_cluster_accepts_only_its_own_nodes),
        TEST(test_an_older_release_gets_no_session),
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
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
