// SPDX-License-Identifier: Apache-2.0
/* The whole scheduler, and requests that no `orlop` would send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "http.pb-c.h"
#include "proto/base/mem.h"
#include "proto/bus/bytes.h"
#include "proto/identity/token.h"
#include "scheduler/api/api.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/fanout/gather.h"
#include "shop.h"

/* The app shop, with one replica of WEB. */
static void up(struct rig *r, Orlop__Service *web) {
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    struct arena a;
    web->name = "web";
    web->image = "image:1";
    web->replicas = 1;
    app.name = "shop";
    app.services = &web;
    app.n_services = 1;
    q.request = &id;
    q.app = &app;
    arena_init(&a, 1 << 20);
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base,
                             &orlop__app_apply_answer__descriptor, &a, NULL));
    arena_fini(&a);
}

static Orlop__ServiceStatus *web_after(struct rig *r, Orlop__AppStatusRequest *q, struct arena *a) {
    const Orlop__AppStatusAnswer *m = rig_call(r, ORLOP__METHOD__APP_STATUS, &q->base,
                                               &orlop__app_status_answer__descriptor, a, NULL);
    assert_non_null(m);
    q->seen_mark = m->mark;
    q->seen_idx = m->version->idx;
    return m->services[0];
}

/* Why its update finds no place is cut within a character: in answers, and in the plan, which others' apps may be in. */
static void test_a_cut_character_spoils_neither_answer_nor_plan(void **state) {
    struct rig *r = *state;
    Orlop__Service web = ORLOP__SERVICE__INIT;
    Orlop__Placement how = ORLOP__PLACEMENT__INIT;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    char text[256] = "node.id==";
    const char *list[] = {text};
    struct arena a;
    for (size_t i = strlen(text); i + 3 < sizeof text; i += 2) memcpy(text + i, "\xc3\xa9", 3);
    rig_dial_agent(r);
    up(r, &web);
    assert_true(shop_wait(r, true, 1));
    web.placement = &how;
    how.constraints = list;
    how.n_constraints = 1;
    up(r, &web);
    q.app = "shop";
    q.hold_ms = 1000;
    arena_init(&a, 16 << 20);
    const Orlop__ServiceStatus *now = web_after(r, &q, &a);
    for (int i = 0; i < RIG_DEADLINE_MS / 1000 && !*now->update_text; i++)
        now = web_after(r, &q, &a);
    assert_non_null(strstr(now->update_text, "\xc3\xa9?"));
    arena_fini(&a);
}

static void test_nobody_writes_as_the_planner_or_waits_with_a_long_name(void **state) {
    static uint8_t planner[16] = {[7] = 1};
    static char name[TENANT_FULL_MAX + 1];
    struct rig *r = *state;
    Orlop__Network def = ORLOP__NETWORK__INIT;
    Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__AppStatusRequest status = ORLOP__APP_STATUS_REQUEST__INIT;
    struct err err;
    struct arena a;
    Orlop__RequestId id = rig_request_id(r);
    id.client.data = planner;
    id.number = UINT64_MAX;
    def.name = "mine";
    q.request = &id;
    q.network = &def;
    arena_init(&a, 1 << 20);
    assert_null(
        rig_call(r, ORLOP__METHOD__NETWORK_CREATE, &q.base, &orlop__empty__descriptor, &a, &err));
    assert_int_equal(err.code, -EINVAL);

    status.app = memset(name, 'x', TENANT_FULL_MAX);
    status.hold_ms = 1;
    status.seen_mark = 1;
    assert_null(
        rig_call(r, ORLOP__METHOD__APP_STATUS, &status.base, &orlop__empty__descriptor, &a, &err));
    assert_string_equal(err.text, "no such app: the name is too long");
    arena_fini(&a);
}

enum { BURST = CPU_BUDGET_CHANGES_MAX + 1 };
static unsigned n_done, n_put_off;

static void count_answer(void *, struct bus_stream *, const struct err *err) {
    n_done += err->code == 0;
    n_put_off += strstr(err->text, "changes of tenant acme are already in progress") != NULL;
}

static bool burst_is_answered(struct rig *) {
    return n_done + n_put_off == BURST;
}

/* They go in one send. The first does not fit the smallest buffer, and all fit the next size: so they are read in one turn. */
static void send_burst(struct rig *r) {
    static const struct bus_stream_ops ops = {.closed = count_answer};
    static char padding[BYTES_RX_MIN + 1];
    n_done = n_put_off = 0;
    for (int i = 0; i < BURST; i++) {
        Orlop__Network def = ORLOP__NETWORK__INIT;
        Orlop__NetworkCreateRequest q = ORLOP__NETWORK_CREATE_REQUEST__INIT;
        Orlop__ForTenant wrapped = ORLOP__FOR_TENANT__INIT;
        Orlop__RequestId id = rig_request_id(r);
        struct bus_stream *s;
        char name[32];
        snprintf(name, sizeof name, "n%lu", (unsigned long) id.number);
        def.name = name;
        if (i == 0) def.key = memset(padding, 'x', BYTES_RX_MIN);
        q.request = &id;
        q.network = &def;
        wrapped.tenant = "acme";
        wrapped.method = ORLOP__METHOD__NETWORK_CREATE;
        auto_free uint8_t *body = wrapped.body.data = pb_pack(&q.base, &wrapped.body.len);
        assert_non_null(body);
        assert_int_equal(
            bus_request_pb(r->client, ORLOP__METHOD__FOR_TENANT, &wrapped.base, &ops, NULL, &s), 0);
    }
    assert_true(rig_until(r, burst_is_answered));
}

static void test_few_changes_of_a_tenant_are_on_their_way(void **state) {
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(*state);
    struct arena a;
    arena_init(&a, 1 << 20);
    t.name = "acme";
    set.request = &id;
    set.wanted = &t;
    set.create = true;
    assert_non_null(rig_call(*state, ORLOP__METHOD__TENANT_SET, &set.base,
                             &orlop__empty__descriptor, &a, NULL));
    arena_fini(&a);
    for (int i = 0; i < 2; i++) { /* their places are free again */
        send_burst(*state);
        assert_int_equal(n_done, CPU_BUDGET_CHANGES_MAX);
    }
}

static unsigned n_refused;

static void count_refusal(void *, struct bus_stream *, const struct err *err) {
    n_refused += strstr(err->text, "limit for viewers and containers") != NULL;
}

static bool an_eighth_is_refused(struct rig *) {
    return n_refused == API_LOGS_MAX / 8;
}

static unsigned n_given;

static void leave_open(void *, struct bus_stream *) {
    n_given++;
}

static bool figures_are_answered(struct rig *) {
    return n_given + n_refused == GATHERINGS_MAX / 2;
}

static void check_places_for_figures(struct rig *r, const char *task) {
    static const struct bus_stream_ops ops = {.end = leave_open, .closed = count_refusal};
    Orlop__ForTask wrapped = ORLOP__FOR_TASK__INIT;
    struct bus_stream *s;
    wrapped.task = task;
    wrapped.method = ORLOP__METHOD__USAGE_HISTORY;
    n_refused = 0;
    for (int i = 0; i < GATHERINGS_MAX / 2; i++)
        assert_int_equal(
            bus_request_pb(r->client, ORLOP__METHOD__FOR_TASK, &wrapped.base, &ops, NULL, &s), 0);
    assert_true(rig_until(r, figures_are_answered));
    assert_int_equal(n_refused, GATHERINGS_MAX / 2 / 8);
}

static bool is_asked_for_logs(struct rig *r) {
    return r->asked_logs > 0;
}

/* The id of the shop's one task. */
static char *up_with_socket(struct rig *r) {
    Orlop__Mount socket = ORLOP__MOUNT__INIT, *mounts[] = {&socket};
    Orlop__Service web = ORLOP__SERVICE__INIT;
    void *task;
    socket.kind = ORLOP__MOUNT__KIND__BIND;
    socket.source = socket.target = "/var/run/docker.sock";
    web.mounts = mounts;
    web.n_mounts = 1;
    rig_dial_agent(r);
    up(r, &web);
    assert_true(shop_wait(r, true, 1));
    assert_true(map_next(&r->tasks, &(size_t){0}, NULL, &task));
    return ((struct fake_task *) task)->id;
}

static void test_a_container_leaves_places_to_read_logs(void **state) {
    static const struct bus_stream_ops ops = {.closed = count_refusal};
    struct rig *r = *state;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    Orlop__ForTask wrapped = ORLOP__FOR_TASK__INIT;
    struct bus_stream *s;
    struct arena a;
    struct err err;
    q.app = "shop";
    q.follow = true;
    wrapped.task = up_with_socket(r);
    wrapped.method = ORLOP__METHOD__LOGS;
    auto_free uint8_t *body = wrapped.body.data = pb_pack(&q.base, &wrapped.body.len);
    assert_non_null(body);
    for (int i = 0; i < API_LOGS_MAX; i++)
        assert_int_equal(
            bus_request_pb(r->client, ORLOP__METHOD__FOR_TASK, &wrapped.base, &ops, NULL, &s), 0);
    assert_true(rig_until(r, an_eighth_is_refused));
    assert_true(rig_until(r, is_asked_for_logs));
    assert_true(r->logs_for_onlooker);
    q.follow = false;
    arena_init(&a, 1 << 20);
    (void) rig_call(r, ORLOP__METHOD__LOGS, &q.base, &orlop__log_batch__descriptor, &a, &err);
    assert_int_equal(err.code, 0);
    arena_fini(&a);
    check_places_for_figures(r, wrapped.task);
}

static bool stalled;
static const char *too_slow; /* who was ended first for that */

static void stall(void *, struct bus_stream *s, const uint8_t *, size_t) {
    bus_stream_hold(s);
    stalled = true;
}

static void note_too_slow(void *ctx, struct bus_stream *, const struct err *err) {
    if (!too_slow && strstr(err->text, "too slowly")) too_slow = ctx;
}

static bool has_stalled_or_ended(struct rig *) {
    return stalled || too_slow;
}

static void read_one_line(struct rig *r, uint32_t method, const ProtobufCMessage *q, char *who) {
    static const struct bus_stream_ops ops = {.data = stall, .closed = note_too_slow};
    struct bus_stream *s;
    stalled = false;
    assert_int_equal(bus_request_pb(r->client, method, q, &ops, who, &s), 0);
    assert_true(rig_until(r, has_stalled_or_ended));
}

/* Each of its readers holds less than the administrator's one. */
static void test_a_container_leaves_room_for_unread_logs(void **state) {
    struct rig *r = *state;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    Orlop__ForTask wrapped = ORLOP__FOR_TASK__INIT;
    q.app = "shop";
    q.follow = true;
    wrapped.task = up_with_socket(r);
    wrapped.method = ORLOP__METHOD__LOGS;
    auto_free uint8_t *body = wrapped.body.data = pb_pack(&q.base, &wrapped.body.len);
    assert_non_null(body);
    r->line_bytes = BUS_WINDOW;
    read_one_line(r, ORLOP__METHOD__LOGS, &q.base, "administrator");
    r->line_bytes = BUS_WINDOW / 4 * 3;
    for (int i = 0; !too_slow && i < API_LOGS_MAX / 2; i++)
        read_one_line(r, ORLOP__METHOD__FOR_TASK, &wrapped.base, "container");
    assert_non_null(too_slow);
    assert_string_equal(too_slow, "container");
}

/* APP, with the one service NAME. */
static void up_named(struct rig *r, const char *app_name, const char *name, const char *container) {
    Orlop__Service service = ORLOP__SERVICE__INIT, *list = &service;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    struct arena a;
    service.name = name;
    service.container_name = container;
    service.image = "image:1";
    service.replicas = *container != 0;
    app.name = app_name;
    app.services = &list;
    app.n_services = 1;
    q.request = &id;
    q.app = &app;
    q.remove_orphans = true;
    arena_init(&a, 1 << 20);
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base,
                             &orlop__app_apply_answer__descriptor, &a, NULL));
    arena_fini(&a);
}

static bool logs_over;

static void note_over(void *, struct bus_stream *, const struct err *err) {
    (void) err;
    logs_over = true;
}

static bool has_a_task(struct rig *r) {
    return map_len(&r->tasks) > 0;
}

static bool logs_are_over_or_read(struct rig *r) {
    return logs_over || r->asked_logs;
}

/* With `docker_api: app` that would be a way out of its app. */
static void test_a_followed_service_never_becomes_another_apps_container(void **state) {
    static const struct bus_stream_ops ops = {.closed = note_over};
    struct rig *r = *state;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    const char *db = "db";
    struct bus_stream *s;
    rig_dial_agent(r);
    up_named(r, "other", "one", db);
    assert_true(rig_until(r, has_a_task));
    up_named(r, "shop", db, "");
    q.app = "shop";
    q.services = &db;
    q.n_services = 1;
    q.follow = true;
    assert_int_equal(bus_request_pb(r->client, ORLOP__METHOD__LOGS, &q.base, &ops, NULL, &s), 0);
    assert_true(shop_wait(r, true, 1));
    assert_false(logs_over);
    up_named(r, "shop", "web", "");
    assert_true(rig_until(r, logs_are_over_or_read));
    assert_int_equal(r->asked_logs, 0);
}

static int call(struct rig *r, uint32_t method, const ProtobufCMessage *q) {
    struct err err = {0};
    struct arena a;
    arena_init(&a, 1 << 20);
    (void) rig_call(r, method, q, &orlop__empty__descriptor, &a, &err);
    arena_fini(&a);
    return err.code;
}

static uint64_t applied_idx(struct rig *r) {
    const Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__AppStatusAnswer *m = rig_call(r, ORLOP__METHOD__APP_STATUS, &q.base,
                                               &orlop__app_status_answer__descriptor, &a, NULL);
    uint64_t idx = m->version->idx;
    arena_fini(&a);
    return idx;
}

/* No rate holds for who has a link or a session. */
static void test_a_link_writes_nothing_that_leaves_it_valid(void **state) {
    struct rig *r = *state;
    uint8_t secret[TOKEN_SECRET_LEN] = {1}, hash[TOKEN_HASH_LEN];
    Orlop__TokenCreateRequest link = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    Orlop__OwnTokenRequest q = ORLOP__OWN_TOKEN_REQUEST__INIT;
    Orlop__RequestId stale = rig_request_id(r), id = rig_request_id(r);
    token_api_hash(secret, hash);
    link.request = q.request = &id;
    link.role = "viewer";
    link.kind = ORLOP__TOKEN_KIND__TOKEN_LINK;
    link.hash = (ProtobufCBinaryData){sizeof hash, hash};
    link.ttl_ms = 3600000;
    assert_int_equal(call(r, ORLOP__METHOD__TOKEN_CREATE, &link.base), 0);
    uint64_t idx = applied_idx(r);
    q.secret = (ProtobufCBinaryData){sizeof secret, secret};
    id = rig_request_id(r);
    assert_int_not_equal(call(r, ORLOP__METHOD__TOKEN_EXCHANGE, &q.base), 0); /* no hash */
    assert_int_equal(applied_idx(r), idx);
    q.hash = link.hash;
    hash[sizeof hash - 1] ^= 1; /* the link's id */
    assert_int_not_equal(call(r, ORLOP__METHOD__TOKEN_EXCHANGE, &q.base), 0);
    assert_int_equal(applied_idx(r), idx);
    hash[0] ^= 1;
    q.request = &stale;
    assert_int_equal(call(r, ORLOP__METHOD__TOKEN_EXCHANGE, &q.base), -ESTALE);
    assert_int_equal(applied_idx(r), idx);
    q.request = &id;
    assert_int_equal(call(r, ORLOP__METHOD__TOKEN_EXCHANGE, &q.base), 0);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, shop_setup, shop_teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_cut_character_spoils_neither_answer_nor_plan),
        T(test_nobody_writes_as_the_planner_or_waits_with_a_long_name),
        T(test_few_changes_of_a_tenant_are_on_their_way),
        T(test_a_container_leaves_places_to_read_logs),
        T(test_a_container_leaves_room_for_unread_logs),
        T(test_a_followed_service_never_becomes_another_apps_container),
        T(test_a_link_writes_nothing_that_leaves_it_valid),
    };
    setenv("ORLOP_HTTP", "off", 1); /* a token would open its port */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
