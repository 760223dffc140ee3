// SPDX-License-Identifier: Apache-2.0
/* What the leader asks nodes for snapshots, and what it believes of their answers. The bus is played by the test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/write.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/operation.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/create.h"
#include "scheduler/features/snapshots/file.h"
#include "scheduler/features/snapshots/replication.h"
#include "scheduler/features/snapshots/snap_capture.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/snap_schedule.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/snapshots/swapper.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/tables.h"
#include "snapshot_api.pb-c.h"
#include "tenancy.h"

static struct sched sched;
static struct snapshots x;

/* The last request, and the last event. */
static struct {
    struct arena arena;
    unsigned n, writes;
    int failure; /* what a client was told */
    char node[64], event[ERR_TEXT_MAX];
    void *request, *ctx, *first_ctx[CREATE_AT_ONCE + 1];
    const struct bus_stream_ops *ops;
} seen;

typeof(agents_conn) __wrap_agents_conn;
typeof(bus_request_pb) __wrap_bus_request_pb;
typeof(bus_send_pb) __wrap_bus_send_pb;
typeof(bus_cancel) __wrap_bus_cancel, __wrap_bus_stream_urgent;
typeof(events_note) __wrap_events_note;
typeof(bus_fail) __wrap_bus_fail;
typeof(api__write) __wrap_api__write;

struct bus_conn *__wrap_agents_conn(const struct agents *, const char *node) {
    return (struct bus_conn *) (uintptr_t) node;
}

int __wrap_bus_request_pb(struct bus_conn *c, uint32_t, const ProtobufCMessage *m,
                          const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    snprintf(seen.node, sizeof seen.node, "%s", (const char *) c);
    if (seen.n < array_len(seen.first_ctx)) seen.first_ctx[seen.n] = ctx;
    seen.n++;
    seen.request = arena_copy(&seen.arena, m);
    seen.ops = ops;
    seen.ctx = ctx;
    *ret = (struct bus_stream *) &seen;
    return 0;
}

int __wrap_bus_send_pb(struct bus_stream *, const ProtobufCMessage *) {
    return 0;
}

void __wrap_bus_cancel(struct bus_stream *) {
}

void __wrap_bus_stream_urgent(struct bus_stream *) {
}

void __wrap_events_note(struct events *, const struct change *c) {
    snprintf(seen.event, sizeof seen.event, "%s", c->text);
}

void __wrap_bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    (void) s, (void) fmt;
    seen.failure = code;
}

void __wrap_api__write(struct sched *, struct bus_stream *, Orlop__Entry__WhatCase,
                       const ProtobufCMessage *, const Orlop__RequestId *) {
    seen.writes++;
}

static void node_says(const ProtobufCMessage *m) {
    size_t len;
    auto_free uint8_t *body = pb_pack(m, &len);
    seen.ops->data(seen.ctx, (struct bus_stream *) &seen, body, len);
}

static void node_ends(void) {
    seen.ops->closed(seen.ctx, (struct bus_stream *) &seen, &(struct err){0});
}

/* The leader looks at the state as it is now. */
static void lead(const struct fixture *f) {
    sched = (struct sched){.state = f->state, .ready = true};
    list_init(&sched.operations);
    x = (struct snapshots){.sched = &sched};
    arena_fini(&seen.arena);
    memset(&seen, 0, sizeof seen);
    arena_init(&seen.arena, PB_LIST_BUDGET_BYTES);
}

static void step_down(void) {
    sched.ready = false;
    ops_cancel_outdated(&sched);
}

/* "shop" runs on "node". */
static void open_shop(struct fixture *f, struct shop *s) {
    tenancy_shop_init(s, "");
    s->web.replicas = 1;
    assert_int_equal(tenancy_up(f, s).code, 0);
    (void) tenancy_run_task(f, "shop", 1);
}

static void on_taken(void *ctx, const struct err *err) {
    *(int *) ctx = err->code;
}

/* How a capture of "shop" ends whose node says MACHINE of the container's files. */
static int capture_as(bool machine) {
    Orlop__CapturedTree tree = ORLOP__CAPTURED_TREE__INIT;
    Orlop__CaptureNews m = ORLOP__CAPTURE_NEWS__INIT;
    struct choice c;
    struct snap_capture *t;
    int result = 1;
    assert_int_equal(selection_make(&c, state_app(&sched.state, "shop"), NULL, 0, 0, NULL), 0);
    assert_int_equal(snap_capture_begin(&sched, &c, UINT64_MAX, on_taken, &result, &t, NULL), 0);
    tree.tree = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    tree.machine = machine;
    m.trees = (Orlop__CapturedTree *[]){&tree, &tree, &tree};
    m.n_trees = 3;
    for (m.step = ORLOP__CAPTURE_NEWS__STEP__WARM; result == 1; m.step++) node_says(&m.base);
    node_ends();
    selection_fini(&c);
    return result;
}

static void test_no_node_says_what_kind_a_container_is(void **state) {
    struct shop s;
    open_shop(*state, &s);
    lead(*state);
    assert_int_equal(capture_as(false), 0);
    assert_int_equal(capture_as(true), -EBADMSG);
}

static void test_a_silent_node_fails_the_snapshot_of_a_schedule(void **state) {
    const int64_t most_ms = CREATE_SCHEDULED_HOURS * INT64_C(3600000), before_ms = clock_mono_ms();
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    struct shop s;
    open_shop(*state, &s);
    lead(*state);
    policy.schedule = "@daily";
    create_snapshot(&x, &(struct create_order){
                            .app = state_app(&sched.state, "shop"), .name = "", .policy = &policy});
    creations_tick(&x, before_ms + most_ms - 1);
    assert_int_equal(map_len(&x.creations), 1);
    creations_tick(&x, clock_mono_ms() + most_ms);
    assert_int_equal(map_len(&x.creations), 0);
    assert_non_null(strstr(seen.event, "node node timed out"));
    node_ends();
    map_fini(&x.creations);
    snap_gc_fini(&x);
}

static void test_a_tenants_schedules_keep_to_its_share_of_time(void **state) {
    struct fixture *f = *state;
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    policy.schedule = "@daily";
    policy.keep_count = 1;
    s.web.snapshot = &policy;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    lead(f);
    cpu_budget_charge(&sched, "acme@", CPU_BUDGET_REQUESTS, INT64_C(3600000000000));
    snap_schedule_tick(&x);
    assert_non_null(strstr(seen.event, "its requests are throttled"));
    cpu_budget_fini(&sched);
    snap_schedule_tick(&x);
    assert_non_null(strstr(seen.event, "nothing to snapshot"));
    assert_int_equal(map_len(&sched.tenants_times), 1);
    cpu_budget_fini(&sched);
    snap_schedule_fini(&x);
}

static void test_a_tenants_swaps_keep_to_its_share_of_time(void **state) {
    struct fixture *f = *state;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    w.app = "acme@gone";
    w.phase = ORLOP__SWAP__PHASE__STARTING;
    assert_int_equal(snaps__set_swap(&f->state, &w), 0);
    lead(f);
    cpu_budget_charge(&sched, "acme@", CPU_BUDGET_SWAPS, INT64_C(3600000000000));
    swapper_poll(&x);
    assert_string_equal(swapper_wait_reason(&x, w.app), "");
    cpu_budget_fini(&sched);
    swapper_poll(&x);
    assert_string_equal(swapper_wait_reason(&x, w.app), "the app was removed before it ran");
    assert_int_equal(map_len(&sched.tenants_times), 1);
    sched.ready = false;
    swapper_poll(&x);
    map_fini(&x.swaps);
    cpu_budget_fini(&sched);
}

static void add_node(struct fixture *f, const char *name, bool of_scheduler) {
    struct node *n;
    assert_int_equal(state__add_node(&f->state, name, &n), 0);
    assert_int_equal(state__set_node_inventory(n, NULL), 0);
    n->up = true;
    if (of_scheduler) strcpy(f->state.members[f->state.n_members++].node, name);
}

static void schedule_snapshot(const char *app) {
    static Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    policy.schedule = "@daily";
    create_snapshot(&x, &(struct create_order){
                            .app = state_app(&sched.state, app), .name = "", .policy = &policy});
}

static void test_a_silent_node_keeps_no_app_of_other_nodes_from_its_snapshot(void **state) {
    enum { THERE = CREATE_AT_ONCE, ELSEWHERE, N };
    struct fixture *f = *state;
    char apps[N][16];
    add_node(f, "db", false);
    for (int i = 0; i < N; i++) {
        struct shop s;
        snprintf(apps[i], sizeof apps[i], "app%d", i);
        tenancy_shop_init(&s, "");
        tenancy_call_it(&s, apps[i], apps[i], apps[i]);
        s.web.replicas = 1;
        assert_int_equal(tenancy_up(f, &s).code, 0);
        if (i != ELSEWHERE) (void) tenancy_run_task(f, apps[i], 1);
    }
    struct service *svc = state_service(&f->state, apps[ELSEWHERE], "web");
    struct task *t;
    assert_int_equal(state__add_task(&f->state, svc, "2.1.1", 1, state_newest_spec(svc), &t), 0);
    t->status.state = ORLOP__TASK_STATE__RUNNING;
    t->want = ORLOP__WANT__WANT_RUN;
    state__assign_task_to_node(t, state_node(&f->state, "db"), true);
    lead(f);
    for (int i = 0; i < CREATE_AT_ONCE; i++) schedule_snapshot(apps[i]);
    schedule_snapshot(apps[ELSEWHERE]);
    assert_non_null(strstr(seen.event, "too many snapshots"));
    creations_tick(&x, clock_mono_ms() + CREATE_TURN_MS);
    schedule_snapshot(apps[THERE]);
    assert_int_equal(seen.n, CREATE_AT_ONCE);
    schedule_snapshot(apps[ELSEWHERE]);
    assert_non_null(strstr(seen.event, "node node timed out after 10 minutes"));
    assert_string_equal(seen.node, "db");
    assert_int_equal(map_len(&x.creations), CREATE_AT_ONCE);
    step_down();
    for (unsigned i = 0; i < seen.n; i++) {
        seen.ctx = seen.first_ctx[i];
        node_ends();
    }
    map_fini(&x.creations);
    snap_gc_fini(&x);
}

static void test_no_node_draws_the_parts_of_others(void **state) {
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart db = ORLOP__SNAP_PART__INIT, web;
    Orlop__Snap m = ORLOP__SNAP__INIT;
    add_node(*state, "db", false);
    add_node(*state, "web", false);
    add_node(*state, "lead", true);
    lead(*state);
    db.place = &place;
    db.tree = "a";
    db.nodes = (const char *[]){"db"};
    db.n_nodes = 1;
    db.bytes = 7;
    web = db;
    web.tree = "b";
    web.nodes = (const char *[]){"web"};
    web.bytes = UINT64_C(1) << 49;
    m.app = m.name = "shop";
    m.parts = (Orlop__SnapPart *[]){&db, &web};
    m.n_parts = 2;
    replication_begin(&x, &m, "s3:offsite", NULL);
    const Orlop__PackOrder *offer = seen.request;
    assert_string_equal(seen.node, "db");
    assert_string_equal(offer->node, "lead");
    assert_true(offer->n_most_bytes == 1 && offer->most_bytes[0] == db.bytes);
    step_down();
    node_ends();
    map_fini(&x.copies);
    snap_gc_fini(&x);
}

/* Of APP on NODE, and to be copied to the node "spare". */
static void add_snapshot_to_copy(struct state *s, const char *app, const char *name,
                                 const char *node) {
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart part = ORLOP__SNAP_PART__INIT;
    Orlop__Snap m = ORLOP__SNAP__INIT;
    char digest[SNAPS_DIGEST_MAX];
    struct shop shop;
    tenancy_shop_init(&shop, "");
    policy.copies = (const char *[]){"spare"};
    policy.n_copies = 1;
    shop.web.snapshot = &policy;
    part.place = &place;
    part.tree = "a";
    part.nodes = &node;
    part.n_nodes = 1;
    m.app = app;
    m.name = name;
    m.manifest = digest;
    m.parts = (Orlop__SnapPart *[]){&part};
    m.n_parts = 1;
    assert_int_equal(snaps__store_manifest(s, &shop.app, digest), 0);
    assert_int_equal(snaps__set(s, &m), 0);
}

static void test_a_silent_node_keeps_no_other_app_from_being_copied(void **state) {
    struct fixture *f = *state;
    add_node(f, "silent", false);
    add_node(f, "db", false);
    add_node(f, "spare", false);
    add_snapshot_to_copy(&f->state, "shop", "first", "silent");
    add_snapshot_to_copy(&f->state, "shop", "second", "silent");
    add_snapshot_to_copy(&f->state, "shop", "third", "silent");
    add_snapshot_to_copy(&f->state, "bank", "fourth", "db");
    lead(f);
    const int64_t before_ms = clock_mono_ms();
    replication_tick(&x, before_ms);
    replication_tick(&x, before_ms + REPLICATION_TURN_MS - 1);
    assert_int_equal(seen.n, REPLICATION_AT_ONCE);
    replication_tick(&x, clock_mono_ms() + REPLICATION_TURN_MS);
    assert_int_equal(seen.n, REPLICATION_AT_ONCE + 1);
    assert_string_equal(seen.node, "db");
    step_down();
    for (unsigned i = 0; i < seen.n; i++) {
        seen.ctx = seen.first_ctx[i];
        node_ends();
    }
    map_fini(&x.copies);
    snap_gc_fini(&x);
}

static void test_an_import_goes_where_all_its_services_may(void **state) {
    struct fixture *f = *state;
    Orlop__SnapImportRequest q = ORLOP__SNAP_IMPORT_REQUEST__INIT;
    Orlop__SnapFileContent c = ORLOP__SNAP_FILE_CONTENT__INIT;
    Orlop__Snap snap = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    Orlop__Placement away = ORLOP__PLACEMENT__INIT;
    struct shop s;
    const char *node;
    add_node(f, "lead", true);
    open_shop(f, &s);
    lead(f);
    snap.app = "shop";
    c.snap = &snap;
    assert_int_equal(snap_file_build_import_entry(&seen.arena, &f->state, &q, &c, &e, &node, NULL),
                     0);
    assert_string_equal(node, "node");
    Orlop__Service db = s.web;
    db.name = "db";
    db.placement = &away;
    away.constraints = (const char *[]){"node.id != node"};
    away.n_constraints = 1;
    s.app.services = (Orlop__Service *[]){&db, &s.web};
    s.app.n_services = 2;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(snap_file_build_import_entry(&seen.arena, &f->state, &q, &c, &e, &node, NULL),
                     0);
    assert_string_equal(node, "lead");
}

static void test_a_tenant_that_keeps_a_sweep_away_moves_few_times(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant acme = tenancy_tenant("acme");
    Orlop__ServiceMoveRequest q = ORLOP__SERVICE_MOVE_REQUEST__INIT;
    struct shop s;
    acme.disk_bytes = UINT64_C(8) << 30;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    (void) tenancy_run_task(f, "acme@shop", 1);
    add_node(f, "to", false);
    lead(f);
    sched.feature_data[feature_index(&snapshots_feature)] = &x;
    q.app = "acme@shop";
    q.service = "web";
    q.node = "to";
    snap_gc_hold(&x, "to", "acme@slow-import");
    snap_gc_hold(&x, "to", q.app);
    snap_gc_release(&x, "to", q.app, true);
    for (int i = 0; i <= SNAP_GC_BEGUN_MAX; i++) api__service_move(&sched, NULL, &q.base);
    assert_int_equal(seen.writes, SNAP_GC_BEGUN_MAX);
    assert_int_equal(seen.failure, -EBUSY);
    snap_gc_fini(&x);
}

enum { SNAPS = 32, TREES = SNAPS * SNAPS_PARTS_MAX };

/* "n" has TREES of them, within the shares of APP's tenant. */
static void add_snapshots(struct state *s, const char *app) {
    static Orlop__SnapPart parts[SNAPS_PARTS_MAX], *list[SNAPS_PARTS_MAX];
    static char trees[SNAPS_PARTS_MAX][SNAPS_DIGEST_MAX];
    static const char *holders[] = {"n"};
    Orlop__Snap m = ORLOP__SNAP__INIT;
    char name[16];
    m.app = app;
    m.name = name;
    m.parts = list;
    m.n_parts = SNAPS_PARTS_MAX;
    for (unsigned i = 0; i < SNAPS; i++) {
        snprintf(name, sizeof name, "s%u", i);
        for (unsigned k = 0; k < SNAPS_PARTS_MAX; k++) {
            orlop__snap_part__init(list[k] = &parts[k]);
            parts[k].tree = trees[k];
            snprintf(trees[k], SNAPS_DIGEST_MAX, "%032x%032x", i, k);
            parts[k].nodes = holders;
            parts[k].n_nodes = 1;
        }
        assert_int_equal(snaps__set(s, &m), 0);
    }
    assert_in_range(snaps_sum_usage(s, app).own.state_bytes, 0, shares_one(SNAPS_BYTES));
}

static void expect_sweep(const char *of, const char *not_of) {
    snap_gc_tick(&x);
    const Orlop__NodeSweepRequest *q = seen.request;
    assert_in_range(protobuf_c_message_get_packed_size(&q->base), 0, BUS_FRAME_MAX);
    assert_true(q->n_stores == 1 && q->stores[0]->n_trees == TREES && q->n_busy == 1);
    assert_string_equal(q->stores[0]->tenant, of);
    assert_string_equal(q->busy[0], not_of);
    node_ends();
}

static void test_tenants_with_many_trees_keep_no_node_from_being_swept(void **state) {
    struct fixture *f = *state;
    add_node(f, "n", false);
    add_snapshots(&f->state, "acme@shop");
    add_snapshots(&f->state, "other@shop");
    lead(f);
    assert_int_equal(snaps__queue_node_for_gc(&f->state, "n"), 0);
    expect_sweep("acme", "other");
    expect_sweep("other", "acme");
    snap_gc_tick(&x);
    assert_true(seen.n == 2 && !map_len(&x.sweeps));
    snap_gc_fini(&x);
}

static void test_a_store_with_very_many_trees_fits_one_request(void **state) {
    enum { MANY = 100, PARTS = 2000 };
    static Orlop__SnapPart parts[PARTS], *list[PARTS];
    static char trees[PARTS][SNAPS_DIGEST_MAX];
    static const char *holders[] = {"n"};
    struct fixture *f = *state;
    char name[16];
    Orlop__Snap m = ORLOP__SNAP__INIT;
    m.app = "shop";
    m.name = name;
    m.parts = list;
    m.n_parts = PARTS;
    add_node(f, "n", false);
    for (unsigned i = 0; i < MANY; i++) {
        snprintf(name, sizeof name, "s%u", i);
        for (unsigned k = 0; k < PARTS; k++) {
            orlop__snap_part__init(list[k] = &parts[k]);
            parts[k].tree = trees[k];
            snprintf(trees[k], SNAPS_DIGEST_MAX, "%032x%032x", i, k);
            parts[k].nodes = holders;
            parts[k].n_nodes = 1;
        }
        assert_int_equal(snaps__set(&f->state, &m), 0);
    }

    lead(f);
    assert_int_equal(snaps__queue_node_for_gc(&f->state, "n"), 0);
    snap_gc_tick(&x);
    const Orlop__NodeSweepRequest *q = seen.request;
    const ProtobufCBinaryData digests = q->large_store->trees;
    assert_in_range(protobuf_c_message_get_packed_size(&q->base), 0, BUS_FRAME_MAX);
    assert_int_equal(digests.len, MANY * PARTS * 32);
    assert_int_equal(digests.data[digests.len - 17], MANY - 1);
    assert_int_equal(digests.data[digests.len - 1], (PARTS - 1) & 0xff);
    assert_true(q->n_busy == 1 && !*q->busy[0]); /* so an older node deletes nothing */
    node_ends();
    snap_gc_fini(&x);
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_no_node_says_what_kind_a_container_is),
        TEST(test_a_silent_node_fails_the_snapshot_of_a_schedule),
        TEST(test_a_tenants_schedules_keep_to_its_share_of_time),
        TEST(test_a_tenants_swaps_keep_to_its_share_of_time),
        TEST(test_a_silent_node_keeps_no_app_of_other_nodes_from_its_snapshot),
        TEST(test_no_node_draws_the_parts_of_others),
        TEST(test_a_silent_node_keeps_no_other_app_from_being_copied),
        TEST(test_an_import_goes_where_all_its_services_may),
        TEST(test_a_tenant_that_keeps_a_sweep_away_moves_few_times),
        TEST(test_tenants_with_many_trees_keep_no_node_from_being_swept),
        TEST(test_a_store_with_very_many_trees_fits_one_request),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&seen.arena);
    return failed;
}
