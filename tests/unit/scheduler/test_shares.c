// SPDX-License-Identifier: Apache-2.0
/* Tenants leave room to others: in the store, the snapshot, the events and the loop's time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/check.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/core/events.h"
#include "scheduler/state/quota_bytes.h"
#include "scheduler/state/shares.h"
#include "tenancy.h"

static struct err make_secret(struct fixture *f, char *tenant_name, int number, size_t len) {
    static uint8_t data[CHECK_CONTENT_BYTES];
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    char name[16];
    snprintf(name, sizeof name, "s%d", number);
    r.request = tenancy_request(f);
    r.tenant = tenant_name;
    r.content = &c;
    c.name = name;
    c.data = (ProtobufCBinaryData){len, data};
    e.what_case = ORLOP__ENTRY__WHAT_CONTENT_CREATE;
    e.content_create = &r;
    return tenancy_apply_one(f, &e);
}

/* Whatever tenants store, one leaves room to the next, and all of them to the administrators. */
static void test_a_tenant_has_its_share_of_the_store(void **state) {
    struct fixture *f = *state;
    enum { LEN = CHECK_CONTENT_BYTES, EACH = 4 };
    char *const who[] = {"a", "b", "c", "d", "e", "f", "g", "h"};
    int refused = 0;
    for (size_t i = 0; i < array_len(who); i++) {
        assert_int_equal(tenancy_set(f, tenancy_tenant(who[i]), true).code, 0);
        for (int k = 0; k < EACH && !refused; k++) refused = make_secret(f, who[i], k, LEN).code;
        struct err why = make_secret(f, who[i], EACH, LEN);
        assert_true(refused || why.code == -EDQUOT);
        if (!i)
            assert_string_equal(why.text,
                                "the secrets and configs of a tenant have at most 2048 KiB: "
                                "these would have 2500, and 2000 are in use");
    }
    assert_int_equal(refused, -ENOSPC);
    for (int k = 0; k < 8; k++) assert_int_equal(make_secret(f, "", k, LEN).code, 0);
}

static void test_the_loop_is_free_between_turns_of_tenants(void **state) {
    struct shares_turns t = {0};
    (void) state;
    assert_true(shares_has_turn(&t, 1000));
    shares_took_turn(&t, 1000, 1100);
    assert_false(shares_has_turn(&t, 1999));
    assert_true(shares_has_turn(&t, 2000));
}

static void test_requests_are_paced(void **state) {
    const int64_t s = 1000000000, start = 100 * s;
    struct shares_requests r = {0};
    (void) state;
    for (int i = 0; i < 10 * SHARES_SAVED_S; i++) assert_true(shares_ask(&r, 10, 1, start));
    assert_false(shares_ask(&r, 10, 1, start)); /* what it had saved is gone */
    assert_false(shares_ask(&r, 10, 1, start + s / 10 - 1));
    assert_true(shares_ask(&r, 10, 1, start + s / 10));
    assert_false(shares_ask(&r, 10, 10, start + s)); /* who is refused pays nothing */
    assert_true(shares_ask(&r, 10, 9, start + s));
    assert_true(shares_ask(&r, 1, 10, start + 1000 * s)); /* a change, by the smallest limit */
    assert_false(shares_ask(&r, 1, 1, start + 1000 * s));
    assert_int_equal(shares_count(&r, 3, start), 0);
    assert_int_equal(shares_count(&r, 1, start), 0);
    assert_int_equal(shares_count(&r, 0, start + s), 4);
    assert_int_equal(shares_count(&r, 0, start + 2 * s), 0);
}

static void note(struct events *e, const char *whose) {
    struct change c = {.kind = CHANGE_TENANT_LIMIT, .tenant = whose, .text = "x"};
    events_note(e, &c);
}

static size_t count_events(const struct events *e, const char *app) {
    size_t n = 0;
    Orlop__Event ev;
    for (uint64_t at = 0; events_get(e, &at, &ev); at++) n += str_eq(ev.app, app);
    return n;
}

/* Whoever is loud pushes out his own. */
static void test_a_tenant_has_its_share_of_events(void **state) {
    struct events *e;
    uint64_t newest;
    Orlop__Event ev;
    (void) state;
    assert_int_equal(events_new(&e), 0);
    note(e, "quiet");
    for (int i = 0; i < 10; i++) note(e, NULL);
    for (int i = 0; i < 3 * EVENTS_MAX; i++) note(e, "loud");
    assert_int_equal(count_events(e, "quiet@"), 1);
    assert_int_equal(count_events(e, ""), 10);
    newest = events_next(e) - 1;
    assert_true(events_get(e, &newest, &ev));
    assert_int_equal(newest, events_next(e) - 1);
    for (int i = 0; i < EVENTS_MAX; i++) note(e, NULL); /* those of no tenant, as ever */
    assert_int_equal(count_events(e, ""), EVENTS_MAX);
    for (int i = 0; i < 3 * EVENTS_MAX; i++) note(e, "loud");
    assert_int_equal(count_events(e, "loud@"), shares_one(EVENTS_MAX));
    events_free(e);
}

static void say_size(struct fixture *f, const char *app, size_t bytes) {
    state_app(&f->state, app)->spec->bytes = bytes;
}

/* A snapshot that nobody can read any more would be the end of the cluster. */
static void test_manifests_leave_room_in_the_snapshot(void **state) {
    struct fixture *f = *state;
    struct shop s, admins;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("globex"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    say_size(f, "acme@shop", QUOTA_BYTES_TENANT);
    assert_int_equal(tenancy_up(f, &s).code, 0); /* as it is */
    s.web.image = "image:2";
    struct err err = tenancy_up(f, &s);
    assert_int_equal(err.code, -EDQUOT);
    assert_non_null(strstr(err.text, "the apps of tenant acme"));
    assert_int_equal(tenancy_scale(f, "acme@shop", 3).code, -EDQUOT);

    say_size(f, "acme@shop", QUOTA_BYTES_TENANTS); /* of an earlier time */
    tenancy_shop_init(&s, "globex");
    assert_int_equal(tenancy_up(f, &s).code, -ENOSPC);
    tenancy_shop_init(&admins, "");
    assert_int_equal(tenancy_up(f, &admins).code, 0);
    say_size(f, "shop", QUOTA_BYTES_ALL - QUOTA_BYTES_TENANTS);
    admins.web.image = "image:2";
    assert_int_equal(tenancy_up(f, &admins).code, -ENOSPC);
    f->state.rules = RULES_BYTES_OF_APPS - 1;
    assert_int_equal(tenancy_up(f, &admins).code, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_tenant_has_its_share_of_the_store, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_manifests_leave_room_in_the_snapshot, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test(test_the_loop_is_free_between_turns_of_tenants),
        cmocka_unit_test(test_requests_are_paced),
        cmocka_unit_test(test_a_tenant_has_its_share_of_events),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
