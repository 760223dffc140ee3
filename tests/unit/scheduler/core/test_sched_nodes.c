// SPDX-License-Identifier: Apache-2.0
/* Nodes that come and go, with the whole scheduler. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "scheduler/session/agents.h"
#include "shop.h"
#include "tests/lib/manifest_text.h"

struct raw {
    struct buf data;
    bool over;
    struct err err;
};

static struct raw raw; /* one at a time */

static void raw_data(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    (void) buf_add(&raw.data, body, len);
}

static void raw_closed(void *, struct bus_stream *, const struct err *err) {
    raw.over = true;
    raw.err = *err;
}

static bool raw_is_over(struct rig *) {
    return raw.over;
}

static const struct bus_stream_ops raw_ops = {.data = raw_data, .closed = raw_closed};

static void back_up(struct rig *r) {
    Orlop__Empty e = ORLOP__EMPTY__INIT;
    struct bus_stream *s;
    raw = (struct raw){0};
    buf_init(&raw.data, 1 << 20);
    assert_int_equal(bus_request_pb(r->client, ORLOP__METHOD__BACKUP, &e.base, &raw_ops, r, &s), 0);
    assert_true(rig_until(r, raw_is_over));
    assert_int_equal(raw.err.code, 0);
}

static void begin_restore(struct rig *r) {
    Orlop__RestoreRequest q = ORLOP__RESTORE_REQUEST__INIT;
    struct bus_stream *s;
    raw.over = false;
    assert_int_equal(bus_request_pb(r->client, ORLOP__METHOD__RESTORE, &q.base, &raw_ops, r, &s),
                     0);
    assert_int_equal(bus_send(s, raw.data.data, raw.data.len), 0);
    bus_end(s);
}

static void end_restore(struct rig *r) {
    assert_true(rig_until(r, raw_is_over));
    assert_int_equal(raw.err.code, 0);
    buf_fini(&raw.data);
}

static void backup_and_restore(struct rig *r) {
    back_up(r);
    begin_restore(r);
    end_restore(r);
}

static bool is_written(struct rig *r, uint32_t method, const ProtobufCMessage *req) {
    struct err err = {0};
    struct arena a;
    arena_init(&a, 1 << 20);
    bool is = rig_call(r, method, req, &orlop__write_answer__descriptor, &a, &err) != NULL;
    arena_fini(&a);
    return is;
}

/* The backup may have another tenant of that name. */
static void test_no_write_of_a_tenant_gets_into_the_log_behind_a_restore(void **state) {
    struct rig *r = *state;
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__ContentCreateRequest create = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent secret = ORLOP__STORED_CONTENT__INIT;
    Orlop__Tenant acme = ORLOP__TENANT__INIT;
    Orlop__RequestId id = rig_request_id(r);
    Orlop__ForTenant as = ORLOP__FOR_TENANT__INIT;
    uint8_t body[256];
    set.request = create.request = &id;
    set.wanted = &acme;
    set.create = true;
    create.content = &secret;
    secret.name = as.tenant = acme.name = "acme";
    assert_true(shop_wait(r, false, 0));
    back_up(r);
    assert_true(is_written(r, ORLOP__METHOD__TENANT_SET, &set.base));
    id = rig_request_id(r);
    as.method = ORLOP__METHOD__CONTENT_CREATE;
    as.body = (ProtobufCBinaryData){protobuf_c_message_pack(&create.base, body), body};
    begin_restore(r);
    assert_false(is_written(r, ORLOP__METHOD__FOR_TENANT, &as.base));
    end_restore(r);
    /* The log has no answer to that number. */
    assert_true(is_written(r, ORLOP__METHOD__TENANT_SET, &set.base));
    id = rig_request_id(r);
    as.body.len = protobuf_c_message_pack(&create.base, body);
    assert_true(is_written(r, ORLOP__METHOD__FOR_TENANT, &as.base));
}

static bool is_answered(struct rig *r) {
    return r->welcome || (bus_conn_is_up(r->agent) && !r->session);
}

/* The scheduler begins anew on a disk of its own. */
static void move_to_small_disk(struct rig *r, char dir[static 128]) {
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0) skip();
    snprintf(dir, 128, "%s/state", r->dir);
    assert_true(shop_wait(r, false, 0));
    rig_kill_scheduler(r);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("orlop-test", dir, "tmpfs", 0, "size=100m,mode=700"), 0);
    rig_run_scheduler(r);
}

/* It would refuse what is of an incarnation below its own, and older sets of the same. */
static void test_restored_state_is_newer_than_what_a_node_knows(void **state) {
    struct rig *r = *state;
    assert_true(shop_wait(r, false, 0));
    backup_and_restore(r);
    r->inc = 7;
    r->idx = 900;
    rig_dial_agent(r);
    assert_true(rig_until(r, is_answered));
    assert_false(r->welcome); /* it says Hello again */
    rig_hang_up_agent(r);
    rig_dial_agent(r);
    assert_true(rig_until(r, is_answered));
    assert_true(r->welcome);
    assert_int_equal(r->inc, 8);
}

/* Nodes come back all the same: without them nobody could make room. */
static void test_restored_state_takes_nodes_on_a_full_disk(void **state) {
    static const uint8_t block[4096];
    struct rig *r = *state;
    char dir[128];
    move_to_small_disk(r, dir);
    assert_true(shop_wait(r, false, 0));
    backup_and_restore(r);
    auto_fd int filler = open(dir, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    while (write(filler, block, sizeof block) > 0) {
    }
    r->inc = 7;
    r->idx = 900;
    rig_dial_agent(r);
    bool answered = rig_until(r, is_answered);
    rig_hang_up_agent(r);
    rig_dial_agent(r);
    answered = answered && rig_until(r, is_answered);
    rig_kill_scheduler(r);
    assert_int_equal(umount2(dir, MNT_DETACH), 0);
    assert_true(answered && r->welcome);
    assert_int_equal(r->inc, 8);
}

static void test_silent_node_is_down_and_comes_back_with_its_tasks(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "3", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    shop_lose_node(r);
    assert_true(shop_wait(r, true, 0));
    rig_dial_agent(r);
    assert_true(shop_wait(r, true, 2));
    assert_int_equal(map_len(&r->tasks), 4);
    assert_int_equal(r->web_when_full, 4); /* the first set after it: all three serve */
}

static void wait_for_node(struct rig *r, const char *name) {
    uint64_t until = uv_hrtime() + (uint64_t) RIG_DEADLINE_MS * 1000000;
    while (!shop_node_is(r, name, "up")) assert_true(uv_hrtime() < until);
}

/* After a restart nodes come back one by one: that the first has no such image says nothing yet. */
static void test_image_is_missing_only_when_no_node_is_awaited(void **state) {
    static const struct bus_stream_ops ops = {.closed = raw_closed};
    struct rig *r = *state;
    struct bus_stream *s;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = "shop";
    rig_dial_agent(r);
    wait_for_node(r, "n1");
    rig_hang_up_agent(r);
    r->node = "n2";
    r->store[0] = 2;
    r->idx = 0;
    rig_dial_agent(r);
    wait_for_node(r, "n2");
    do {
        raw = (struct raw){0};
        assert_int_equal(
            bus_request_pb(r->client, ORLOP__METHOD__IMAGE_RESOLVE, &q.base, &ops, r, &s), 0);
        assert_true(rig_until(r, raw_is_over));
    } while (raw.err.code == -EAGAIN);
    assert_int_equal(raw.err.code, -ENOENT);
    assert_true(shop_node_is(r, "n1", "down"));
}

static void apply_crowd(struct rig *r) {
    struct manifest_text m;
    struct arena a;
    struct err err = {0};
    char network[] = "network", key[] = "default", subnet[] = "subnet=10.85.0.0/18";
    char service[] = "service", name[] = "many", replicas[] = "replicas=10000",
         net[] = "net=default";
    const char *n[] = {network, key, subnet}, *s[] = {service, name, replicas, net};
    manifest_text_init(&m);
    manifest_text_add(&m, n, array_len(n));
    manifest_text_add(&m, s, array_len(s));
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    q.request = &id;
    q.app = manifest_text_app(&m, "crowd");
    arena_init(&a, 1 << 20);
    if (!rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__app_apply_answer__descriptor, &a,
                  &err))
        fail_msg("%s", err.text);
    arena_fini(&a);
    manifest_text_fini(&m);
}

static uintptr_t awaited; /* of service `many` that serve */
static bool more_serve(struct rig *r) {
    return (uintptr_t) map_get(&r->services, "many") > awaited;
}

/* A full set comes in parts. */
static bool all_are_told(struct rig *r) {
    return map_len(&r->tasks) == LIMIT_REPLICAS + 4;
}

static void await_crowd(struct rig *r) {
    for (awaited = 1; awaited <= LIMIT_REPLICAS;) { /* as long as there are more and more */
        assert_true(rig_until(r, more_serve));
        awaited = (uintptr_t) map_get(&r->services, "many");
    }
}

/* As many as a service may have, and a small app that comes meanwhile; also for the next scheduler. */
static void test_thousands_of_replicas_leave_others_alone(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    apply_crowd(r);
    awaited = 1;
    assert_true(rig_until(r, more_serve));
    shop_apply(r, "3", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    await_crowd(r);
    assert_true(rig_until(r, all_are_told));
    rig_kill_scheduler(r);
    rig_run_scheduler(r);
    assert_true(shop_wait(r, true, 2));
    await_crowd(r);
    assert_true(rig_until(r, all_are_told));
}

static void test_busy_node_is_not_stuck(void **) {
    struct agents_lag lag = {0};
    int64_t now = 1000;
    for (uint64_t idx = 1; idx < 100; idx++, now += AGENTS_TICK_MS)
        assert_false(agents_is_stuck(&lag, idx, idx + 5, now));
    assert_false(agents_is_stuck(&lag, 99, 120, lag.since_ms + AGENTS_VIEW_LAG_MS));
    assert_true(agents_is_stuck(&lag, 99, 120, now + AGENTS_VIEW_LAG_MS));
    assert_false(agents_is_stuck(&lag, 120, 120, now + AGENTS_VIEW_LAG_MS));
}

static void test_creeping_node_is_stuck(void **) {
    struct agents_lag lag = {0};
    assert_false(agents_is_stuck(&lag, 1, 1000, 1000));
    assert_false(agents_is_stuck(&lag, 2, 1000, 1000 + AGENTS_VIEW_LAG_MS));
    assert_true(agents_is_stuck(&lag, 3, 1000, 1001 + AGENTS_VIEW_LAG_MS));
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, shop_setup, shop_teardown)
    const struct CMUnitTest tests[] = {
        T(test_restored_state_is_newer_than_what_a_node_knows),
        T(test_restored_state_takes_nodes_on_a_full_disk),
        T(test_no_write_of_a_tenant_gets_into_the_log_behind_a_restore),
        T(test_silent_node_is_down_and_comes_back_with_its_tasks),
        T(test_image_is_missing_only_when_no_node_is_awaited),
        T(test_thousands_of_replicas_leave_others_alone),
        cmocka_unit_test(test_creeping_node_is_stuck),
        cmocka_unit_test(test_busy_node_is_not_stuck),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
