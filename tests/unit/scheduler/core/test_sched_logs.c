// SPDX-License-Identifier: Apache-2.0
/* What clients read of containers, by way of the whole scheduler. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/api/api.h"
#include "shop.h"
#include "tests/lib/manifest_text.h"

static void test_exec_and_logs_reach_the_agent(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "3", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__ExecRequest e = ORLOP__EXEC_REQUEST__INIT;
    e.app = "shop";
    e.service = "web";
    e.slot = 2;
    Orlop__ExecOutput *out =
        rig_call(r, ORLOP__METHOD__EXEC, &e.base, &orlop__exec_output__descriptor, &a, &err);
    assert_non_null(out);
    assert_int_equal(out->exit->code, 42);
    struct fake_task *t = map_get(&r->tasks, r->exec_task);
    assert_non_null(t);
    assert_int_equal(t->slot, 2);
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    l.app = "shop";
    l.tail = -1;
    Orlop__LogBatch *b =
        rig_call(r, ORLOP__METHOD__LOGS, &l.base, &orlop__log_batch__descriptor, &a, &err);
    assert_non_null(b);
    assert_int_equal(r->asked_logs, 4);
    assert_true(str_starts(b->lines[0]->name, "shop-"));
    arena_fini(&a);
}

static struct {
    unsigned ended;
    size_t lines;
    struct err last;
} readers;

static void reader_gets(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__LogBatch *b = arena_unpack(&a, &orlop__log_batch__descriptor, body, len);
    assert_non_null(b);
    readers.lines += b->n_lines;
    arena_fini(&a);
}

static void reader_ended(void *, struct bus_stream *, const struct err *err) {
    readers.ended++;
    readers.last = *err;
}

static bool reader_has_ended(struct rig *) {
    return readers.ended > 0;
}

static const struct bus_stream_ops reader_ops = {.data = reader_gets, .closed = reader_ended};

static struct bus_stream *follow_shop(struct rig *r) {
    struct bus_stream *s = NULL;
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    l.app = "shop";
    l.follow = true;
    l.tail = -1;
    assert_int_equal(bus_request_pb(r->client, ORLOP__METHOD__LOGS, &l.base, &reader_ops, r, &s),
                     0);
    return s;
}

static void test_a_node_has_no_lines_of_tasks_elsewhere(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    struct bus_stream *s = NULL;
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    rig_dial_agent(r);
    shop_apply(r, "1", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    memset(&readers, 0, sizeof readers);
    r->logs_of = "9.9.9";
    l.app = "shop";
    l.tail = -1;
    assert_int_equal(bus_request_pb(r->client, ORLOP__METHOD__LOGS, &l.base, &reader_ops, r, &s),
                     0);
    assert_true(rig_until(r, reader_has_ended));
    assert_true(r->asked_logs > 0);
    assert_int_equal(readers.lines, 0);
}

/* What was asked before it has been heard. */
static void ask_for_nodes(struct rig *r) {
    struct arena a;
    struct err err;
    arena_init(&a, 1 << 20);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    assert_non_null(rig_call(r, ORLOP__METHOD__NODE_LIST, &q.base,
                             &orlop__node_list_answer__descriptor, &a, &err));
    arena_fini(&a);
}

static void test_one_reader_of_logs_too_many_is_refused(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    shop_apply(r, "1", 0, &err, &revision);
    memset(&readers, 0, sizeof readers);
    struct bus_stream *first = follow_shop(r);
    for (int i = 1; i < API_LOGS_MAX; i++) (void) follow_shop(r);
    ask_for_nodes(r);
    assert_int_equal(readers.ended, 0);
    (void) follow_shop(r);
    assert_true(rig_until(r, reader_has_ended));
    assert_int_equal(readers.last.code, -EBUSY);
    assert_string_equal(readers.last.text,
                        "too many clients are reading logs (limit 256); retry later");
    readers.ended = 0;
    bus_cancel(first);
    assert_true(rig_until(r, reader_has_ended));
    ask_for_nodes(r); /* the scheduler has let go of it */
    (void) follow_shop(r);
    ask_for_nodes(r);
    assert_int_equal(readers.ended, 1); /* that was the first one */
}

/* --- of tenants ------------------------------------------------------------------------------ */

static void for_tenant(Orlop__ForTenant *q, const char *tenant, uint32_t method,
                       const ProtobufCMessage *m) {
    orlop__for_tenant__init(q);
    q->tenant = tenant;
    q->method = method;
    q->body.data = pb_pack(m, &q->body.len);
    assert_non_null(q->body.data);
}

/* OWN: one of its people does. */
static void follow_tenant(struct rig *r, const char *tenant, bool own) {
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    Orlop__ForTenant q;
    struct bus_stream *s = NULL;
    l.app = "shop";
    l.follow = true;
    for_tenant(&q, tenant, ORLOP__METHOD__LOGS, &l.base);
    q.own = own;
    assert_int_equal(
        bus_request_pb(r->client, ORLOP__METHOD__FOR_TENANT, &q.base, &reader_ops, r, &s), 0);
    mem_free(q.body.data);
}

/* By a registry, before it may run it. */
static void give_image(struct rig *r, const char *tenant, struct arena *a) {
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__ForTenant q;
    struct err err;
    ref.name = "image:1";
    ref.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    for_tenant(&q, tenant, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base);
    while (
        !rig_call(r, ORLOP__METHOD__FOR_TENANT, &q.base, &orlop__image_info__descriptor, a, &err))
        if (err.code != -ENOTCONN && err.code != -EAGAIN) /* the node comes */
            fail_msg("%s", err.text);
    mem_free(q.body.data);
}

/* With an app "shop" of one service. */
static void make_tenant(struct rig *r, const char *name, uint32_t replicas) {
    struct arena a;
    struct err err = {0};
    struct manifest_text m;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__AppApplyRequest up = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__ForTenant q;
    char service[] = "service", web[] = "web";
    const char *words[] = {service, web};
    arena_init(&a, 1 << 20);
    Orlop__RequestId id = rig_request_id(r);
    set.request = &id;
    set.wanted = &t;
    set.create = true;
    t.name = name;
    assert_non_null(rig_call(r, ORLOP__METHOD__TENANT_SET, &set.base,
                             &orlop__write_answer__descriptor, &a, &err));
    id = rig_request_id(r);
    manifest_text_init(&m);
    manifest_text_add(&m, words, 2);
    up.request = &id;
    up.app = manifest_text_app(&m, "shop");
    up.app->services[0]->image_digest = r->image;
    up.app->services[0]->replicas = replicas;
    give_image(r, name, &a);
    for_tenant(&q, name, ORLOP__METHOD__APP_APPLY, &up.base);
    if (!rig_call(r, ORLOP__METHOD__FOR_TENANT, &q.base, &orlop__app_apply_answer__descriptor, &a,
                  &err))
        fail_msg("up of %s: %s", name, err.text);
    mem_free(q.body.data);
    manifest_text_fini(&m);
    arena_fini(&a);
}

/* One tenant leaves room to the next, all of them to the administrators. */
static void test_readers_of_tenants_leave_room(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    const char *const names[] = {"a", "b", "c", "d", "e", "f", "g"};
    enum { EACH = API_LOGS_MAX / 8 };
    r->image = "sha256:0000000000000000000000000000000000000000000000000000000000000001";
    rig_dial_agent(r);
    for (size_t i = 0; i < array_len(names); i++) make_tenant(r, names[i], 0);
    shop_apply(r, "1", 0, &err, &revision);
    memset(&readers, 0, sizeof readers);
    for (int i = 0; i < EACH; i++) follow_tenant(r, names[0], true);
    ask_for_nodes(r);
    assert_int_equal(readers.ended, 0);
    follow_tenant(r, names[0], true);
    assert_true(rig_until(r, reader_has_ended));
    assert_int_equal(readers.last.code, -EBUSY);
    assert_string_equal(readers.last.text, "32 clients of tenant a are already reading logs; the "
                                           "limit is 32 per tenant, 192 for all tenants");
    readers.ended = 0;
    for (size_t k = 1; k < array_len(names) - 1; k++)
        for (int i = 0; i < EACH; i++) follow_tenant(r, names[k], true);
    ask_for_nodes(r);
    assert_int_equal(readers.ended, 0);
    follow_tenant(r, names[array_len(names) - 1], true);
    assert_true(rig_until(r, reader_has_ended));
    readers.ended = 0;
    for (int i = 1; i < API_LOGS_MAX / 4; i++) (void) follow_shop(r);
    follow_tenant(r, names[0], false);
    ask_for_nodes(r);
    assert_int_equal(readers.ended, 0);
}

static bool has_a_task(struct rig *r) {
    return map_len(&r->tasks) > 0;
}

static bool is_asked_for_logs(struct rig *r) {
    return r->asked_logs > 0;
}

static void test_nodes_get_no_unknown_fields_of_a_tenant(void **state) {
    static uint8_t field[101] = {sizeof field - 1};
    ProtobufCMessageUnknownField unknown = {999, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, sizeof field,
                                            field};
    struct rig *r = *state;
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    Orlop__ForTenant q;
    struct bus_stream *s;
    r->image = "sha256:0000000000000000000000000000000000000000000000000000000000000001";
    rig_dial_agent(r);
    make_tenant(r, "a", 1);
    assert_true(rig_until(r, has_a_task));
    l.app = "shop";
    l.base.unknown_fields = &unknown;
    l.base.n_unknown_fields = 1;
    for_tenant(&q, "a", ORLOP__METHOD__LOGS, &l.base);
    assert_int_equal(
        bus_request_pb(r->client, ORLOP__METHOD__FOR_TENANT, &q.base, &reader_ops, r, &s), 0);
    mem_free(q.body.data);
    assert_true(rig_until(r, is_asked_for_logs));
    assert_in_range(r->logs_bytes, 1, sizeof field);
}

static bool has_many_tasks(struct rig *r) {
    return map_len(&r->tasks) > API_TENANT_NAMES_MAX;
}

/* Each would get a stream to its node. */
static void test_a_tenant_goes_on_with_no_more_logs_than_it_may_name(void **state) {
    enum { N = API_TENANT_NAMES_MAX + 1 };
    static Orlop__LogsRead all[N], *list[N];
    struct rig *r = *state;
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    Orlop__ForTenant q;
    struct bus_stream *s;
    void *task;
    r->image = "sha256:0000000000000000000000000000000000000000000000000000000000000001";
    rig_dial_agent(r);
    make_tenant(r, "a", N);
    assert_true(rig_until(r, has_many_tasks));
    for (size_t i = 0; l.n_read < N && map_next(&r->tasks, &i, NULL, &task); l.n_read++) {
        orlop__logs_read__init(list[l.n_read] = &all[l.n_read]);
        all[l.n_read].task = ((struct fake_task *) task)->id;
        all[l.n_read].time_unix_ns = 1;
    }
    l.app = "shop";
    l.read = list;
    for_tenant(&q, "a", ORLOP__METHOD__LOGS, &l.base);
    q.own = true;
    memset(&readers, 0, sizeof readers);
    assert_int_equal(
        bus_request_pb(r->client, ORLOP__METHOD__FOR_TENANT, &q.base, &reader_ops, r, &s), 0);
    mem_free(q.body.data);
    assert_true(rig_until(r, reader_has_ended));
    assert_int_equal(readers.last.code, -E2BIG);
    assert_int_equal(r->asked_logs, 0);
}

/* Three lines of one moment; the first stream breaks off behind the first of them. The task that is read
 * again misses none and has none twice; the three others are asked for anew, and one of them has lines. */
static void test_logs_go_on_where_a_node_broke_off(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "3", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    memset(&readers, 0, sizeof readers);
    r->logs_break = 1;
    struct bus_stream *s = follow_shop(r);
    /* With each turn of the scheduler readers look for more. */
    for (uint64_t until = uv_hrtime() + (uint64_t) RIG_DEADLINE_MS * 1000000; readers.lines < 6;) {
        shop_apply(r, "3", 0, &err, &revision);
        assert_true(uv_hrtime() < until);
    }
    ask_for_nodes(r);
    assert_int_equal(readers.lines, 6);
    bus_cancel(s);
    ask_for_nodes(r);
}

static void test_logs_of_a_node_that_is_away_are_said_to_be_missing(void **state) {
    struct rig *r = *state;
    struct err err;
    struct arena a;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "1", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    shop_lose_node(r);
    arena_init(&a, 1 << 20);
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    l.app = "shop";
    l.tail = -1;
    assert_null(rig_call(r, ORLOP__METHOD__LOGS, &l.base, &orlop__log_batch__descriptor, &a, &err));
    assert_int_equal(err.code, -EHOSTDOWN);
    assert_string_equal(err.text,
                        "node n1 is not connected: its logs of shop-db-1, shop-web-1 are missing");
    arena_fini(&a);
}

static bool both_ask_for_both(struct rig *r) {
    return r->asked_logs >= 4;
}

static void test_a_tail_holds_for_a_node_that_comes_later(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    struct bus_stream *s[2];
    Orlop__LogsRequest l = ORLOP__LOGS_REQUEST__INIT;
    rig_dial_agent(r);
    shop_apply(r, "1", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    shop_lose_node(r);
    l.app = "shop";
    l.follow = true;
    for (l.tail = 0; l.tail < 2; l.tail++)
        assert_int_equal(
            bus_request_pb(r->client, ORLOP__METHOD__LOGS, &l.base, &reader_ops, r, &s[l.tail]), 0);
    ask_for_nodes(r);
    rig_dial_agent(r);
    assert_true(rig_until(r, both_ask_for_both));
    for (int i = 0; i < 5; i++) shop_apply(r, "1", 0, &err, &revision); /* turns */
    assert_int_equal(r->asked_whole, 0);
    assert_int_equal(r->asked_logs, 4); /* what has ended is not read again */
    for (size_t i = 0; i < array_len(s); i++) bus_cancel(s[i]);
    ask_for_nodes(r);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, shop_setup, shop_teardown)
    const struct CMUnitTest tests[] = {
        T(test_exec_and_logs_reach_the_agent),
        T(test_a_node_has_no_lines_of_tasks_elsewhere),
        T(test_one_reader_of_logs_too_many_is_refused),
        T(test_readers_of_tenants_leave_room),
        T(test_nodes_get_no_unknown_fields_of_a_tenant),
        T(test_a_tenant_goes_on_with_no_more_logs_than_it_may_name),
        T(test_logs_go_on_where_a_node_broke_off),
        T(test_logs_of_a_node_that_is_away_are_said_to_be_missing),
        T(test_a_tail_holds_for_a_node_that_comes_later),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
