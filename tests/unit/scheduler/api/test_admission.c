// SPDX-License-Identifier: Apache-2.0
/* Admission on the leader, with a real Raft log: neither concurrent entries nor a change of leader get a write past
 * a quota. Only the clients' streams are mocked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "proto/base/fd.h"
#include "scheduler/api/write.h"
#include "scheduler/loop.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/policy.h"
#include "tenancy.h"

struct bus_stream {
    const struct bus_stream_ops *ops; /* NULL: closed */
    void *ctx;
    uint8_t client[16];
    Orlop__RequestId id;
    unsigned finished; /* its position among the responses, from 1 */
    int code;
};

static uv_loop_t loop;
static struct sched sched;
static char dir[64];
static struct bus_stream streams[16];
static unsigned n_streams, n_finished;

typeof(bus_stream_accept) __wrap_bus_stream_accept;
typeof(bus_send) __wrap_bus_send;
typeof(bus_end) __wrap_bus_end;
typeof(bus_fail) __wrap_bus_fail;

void __wrap_bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    s->ops = ops;
    s->ctx = ctx;
}

int __wrap_bus_send(struct bus_stream *, const void *, size_t) {
    return 0;
}

void __wrap_bus_end(struct bus_stream *s) {
    s->finished = ++n_finished;
}

void __wrap_bus_fail(struct bus_stream *s, int code, const char *format, ...) {
    (void) format;
    s->code = code;
    __wrap_bus_end(s);
}

static struct bus_stream *new_client(void) {
    struct bus_stream *s = &streams[n_streams++];
    *s = (struct bus_stream){.client = {(uint8_t) n_streams}, .id = ORLOP__REQUEST_ID__INIT};
    s->id.client = (ProtobufCBinaryData){sizeof s->client, s->client};
    s->id.number = 1;
    return s;
}

static void disconnect(struct bus_stream *s) {
    if (s->ops) s->ops->closed(s->ctx, s, &(struct err){0});
    s->ops = NULL;
}

static int result(struct bus_stream *s) {
    while (!s->finished) uv_run(&loop, UV_RUN_ONCE);
    return s->code;
}

static void wait_for_leader(void) {
    while (!sched.ready) uv_run(&loop, UV_RUN_ONCE);
}

static struct bus_stream *set_quota(const char *tenant, uint32_t tasks) {
    struct bus_stream *s = new_client();
    Orlop__TenantSetRequest r = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = tenancy_tenant(tenant);
    t.tasks = tasks;
    r.request = &s->id;
    r.wanted = &t;
    r.create = !state_tenant(&sched.state, tenant);
    api__write(&sched, s, ORLOP__ENTRY__WHAT_TENANT_SET, &r.base, r.request);
    return s;
}

/* Deploys an app of two tasks. */
static struct bus_stream *up_as(struct bus_stream *s, const char *tenant, const char *app) {
    struct shop shop;
    tenancy_shop_init(&shop, tenant);
    tenancy_call_it(&shop, app, app, app);
    Orlop__AppApplyRequest r = tenancy_up_of(&shop);
    r.request = &s->id;
    api__write(&sched, s, ORLOP__ENTRY__WHAT_APP_APPLY, &r.base, r.request);
    return s;
}

static struct bus_stream *up(const char *tenant, const char *app) {
    return up_as(new_client(), tenant, app);
}

/* Tenant acme has room for two apps. */
static int setup(void **) {
    static const struct paths paths;
    n_streams = n_finished = 0;
    snprintf(dir, sizeof dir, "/tmp/orlop-test-admission-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(sched_init(&sched, &loop, &paths, NULL), 0);
    assert_int_equal(store_open(&loop, dir, &sched_store_ops, &sched, &sched.store, NULL), 0);
    wait_for_leader();
    return result(set_quota("acme", 4));
}

static void on_store_closed(void *) {
}

static int teardown(void **) {
    for (unsigned i = 0; i < n_streams; i++) disconnect(&streams[i]);
    sched_close(&sched);
    store_close(sched.store, on_store_closed, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    sched_fini(&sched);
    assert_int_equal(uv_loop_close(&loop), 0);
    return fd_remove_tree(AT_FDCWD, dir);
}

/* Returns whether the write that exceeded the quota reached the log. */
static bool race_for_quota(void) {
    struct bus_stream *a = up("acme", "aa"), *b = up("acme", "bb"), *c = up("acme", "cc");
    assert_int_equal(result(a), 0);
    assert_int_equal(result(b), 0);
    assert_int_equal(result(c), -EDQUOT);
    assert_int_equal(map_len(&sched.state.apps), 2);
    return state_client(&sched.state, c->client) != NULL;
}

static void test_the_leader_refuses_concurrent_writes(void **) {
    assert_false(race_for_quota());
}

static void test_a_waiting_write_sees_a_lowered_quota(void **) {
    struct bus_stream *a = up("acme", "aa"), *b = up("acme", "bb");
    assert_int_equal(result(set_quota("acme", 2)), 0);
    assert_int_equal(result(a), 0);
    assert_int_equal(result(b), -EDQUOT);
}

static void test_tenants_take_turns(void **) {
    assert_int_equal(result(set_quota("globex", 2)), 0);
    struct bus_stream *a = up("acme", "aa"), *b = up("acme", "bb"), *c = up("globex", "cc");
    assert_int_equal(result(b), 0);
    assert_true(a->finished < c->finished && c->finished < b->finished);
}

static void test_a_write_is_dropped_with_its_client(void **) {
    disconnect(up("acme", "aa"));
    assert_int_equal(result(up("acme", "bb")), 0);
    assert_null(state_app(&sched.state, "acme@aa"));
}

static void test_a_write_does_not_outlive_its_tenant(void **) {
    Orlop__TenantRemoveRequest r = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    assert_int_equal(result(set_quota("globex", 2)), 0);
    up("globex", "aa");
    struct bus_stream *late = up("acme", "bb"), *admin = new_client();
    r.request = &admin->id;
    r.name = "acme";
    api__write(&sched, admin, ORLOP__ENTRY__WHAT_TENANT_REMOVE, &r.base, r.request);
    assert_int_equal(result(admin), 0);
    assert_int_equal(result(late), -EAGAIN);
}

static void test_a_former_leader_admits_nothing(void **) {
    struct bus_stream *a = up("acme", "aa"), *retry = new_client();
    sched_store_ops.leading(&sched, false, sched.term);
    assert_int_equal(result(a), -EAGAIN);
    assert_int_equal(map_len(&sched.state.apps), 0);
    sched_store_ops.leading(&sched, true, sched.term);
    wait_for_leader();
    retry->id = a->id;
    assert_int_equal(result(up_as(retry, "acme", "aa")), 0);
}

/* Another leader's entries may have used the quota in between. */
static void test_admission_holds_for_one_log_index(void **state) {
    struct fixture *f = *state;
    struct shop s;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    tenancy_fill_quota(f, &s);
    tenancy_call_it(&s, "more", "more", "more");
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.request = tenancy_request(f);
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    e.admitted_idx = f->state.applied_idx;
    assert_int_equal(tenancy_apply_one(f, &e).code, -EAGAIN);
    assert_null(state_app(&f->state, "acme@more"));

    /* At that index the leader's decision stands, whatever this release's policy is. */
    e.admitted_idx = f->state.applied_idx + 1;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
    assert_non_null(state_app(&f->state, "acme@more"));
    assert_int_equal(tenancy_scale(f, "acme@more", 3).code, -EDQUOT);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_the_leader_refuses_concurrent_writes),
        T(test_a_waiting_write_sees_a_lowered_quota),
        T(test_tenants_take_turns),
        T(test_a_write_is_dropped_with_its_client),
        T(test_a_write_does_not_outlive_its_tenant),
        T(test_a_former_leader_admits_nothing),
        cmocka_unit_test_setup_teardown(test_admission_holds_for_one_log_index, tenancy_setup,
                                        tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
