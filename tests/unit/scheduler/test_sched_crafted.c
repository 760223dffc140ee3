// SPDX-License-Identifier: Apache-2.0
/* The whole scheduler, and requests that no `orlop` would send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "runtime/base/mem.h"
#include "scheduler/core/times.h"
#include "shop.h"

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
    Orlop__Service web = ORLOP__SERVICE__INIT, *services[] = {&web};
    Orlop__Placement how = ORLOP__PLACEMENT__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest up = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    char text[256] = "node.id== ", *list[] = {text};
    struct arena a;
    for (size_t i = strlen(text); i + 3 < sizeof text; i += 2) memcpy(text + i, "\xc3\xa9", 3);
    arena_init(&a, 16 << 20);
    web.name = "web";
    web.image = "image:1";
    web.replicas = 1;
    q.app = app.name = "shop";
    q.hold_ms = 1000;
    app.services = services;
    app.n_services = 1;
    up.request = &id;
    up.app = &app;
    rig_dial_agent(r);
    const ProtobufCMessageDescriptor *answer = &orlop__app_apply_answer__descriptor;
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &up.base, answer, &a, NULL));
    assert_true(shop_wait(r, true, 1));
    web.placement = &how;
    how.constraints = list;
    how.n_constraints = 1;
    id = rig_request_id(r);
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &up.base, answer, &a, NULL));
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
    assert_string_equal(err.text, "there is no app of so long a name");
    arena_fini(&a);
}

enum { BURST = 2 * TIMES_CHANGES_MAX };
static unsigned n_done, n_put_off;

static void count_answer(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx;
    (void) s;
    n_done += err->code == 0;
    n_put_off += strstr(err->text, "changes of tenant acme are on their way") != NULL;
}

static bool burst_is_answered(struct rig *r) {
    (void) r;
    return n_done + n_put_off == BURST;
}

/* They go in one send, and are read in one turn. */
static void send_burst(struct rig *r) {
    static const struct bus_stream_ops ops = {.closed = count_answer};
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
        assert_int_equal(n_done, TIMES_CHANGES_MAX);
    }
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, shop_setup, shop_teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_cut_character_spoils_neither_answer_nor_plan),
        T(test_nobody_writes_as_the_planner_or_waits_with_a_long_name),
        T(test_few_changes_of_a_tenant_are_on_their_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
