// SPDX-License-Identifier: Apache-2.0
/* Rate limiter, back-off, vector, timer and tenant identifier. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/backoff.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/base/vec.h"
#include "proto/model/tenant.h"

static void test_ratelimit_allows_the_burst_and_then_the_rate(void **) {
    struct ratelimit r = {0};
    int allowed = 0;
    for (int64_t now = 0; now <= 1000; now++)
        while (ratelimit_try(&r, 100, 5000, now)) allowed++;
    assert_int_equal(allowed, 50 + 10);
    assert_int_equal(ratelimit_left(&r, 5000, 1000000), 5000);
    ratelimit_charge(&r, 7000, 1000000);
    assert_int_equal(ratelimit_delay(&r, 5000, 1000000), 2000);
    assert_int_equal(ratelimit_delay(&r, 5000, 1002000), 0);
}

static void test_backoff_doubles_up_to_the_maximum(void **) {
    const int64_t expected[] = {3, 6, 12, 24, 25};
    int64_t delay = 0;
    for (uint64_t n = 0; n < 100; n++) {
        delay = backoff_next(delay, 3, 25);
        assert_int_equal(delay, expected[n < 4 ? n : 4]);
        assert_int_equal(backoff_nth(n, 3, 25), delay);
    }
}

static void test_vector_is_unchanged_when_it_cannot_grow(void **) {
    VEC(size_t) a = {0};
    while (a.n < 1000 || a.n < a.cap) ensure(vec_push(&a, a.n) == 0);
    mem_fail_after(1);
    assert_int_equal(vec_push(&a, 0), -ENOMEM);
    assert_int_equal(vec_reserve(&a, SIZE_MAX / 2), -ENOMEM);
    assert_int_equal(a.n, a.cap);
    for (size_t i = 0; i < a.n; i++) assert_int_equal(a.v[i], i);
    mem_free(a.v);
}

static int calls;

static void free_on_third_call(void *timer) {
    if (++calls < 3) return;
    timer_stop(timer);
    mem_free(timer);
}

static void never(void *) {
    fail();
}

static void test_timer_may_be_freed_in_its_callback(void **) {
    uv_loop_t loop;
    struct timer *once = mem_zalloc(sizeof *once), *often = mem_zalloc(sizeof *often);
    struct timer stopped = {0}, background = {.background = true};
    assert_int_equal(uv_loop_init(&loop), 0);
    timer_start(&background, &loop, INT32_MAX, never, NULL);
    timer_start(&stopped, &loop, 0, never, NULL);
    timer_stop(&stopped);
    timer_start(once, &loop, 0, never, NULL);
    timer_start(once, &loop, -1, mem_free, once);
    timer_repeat(often, &loop, 0, 1, free_on_third_call, often);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(calls, 3);
    assert_true(timer_active(&background));
    timer_stop(&background);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_tenant_id_matches_only_its_own_names(void **) {
    struct tenant_id acme = tenant_of("acme@shop"), none = tenant_of("shop");
    assert_true(acme.set && !none.set && tenant_of("@shop").set);
    assert_string_equal(acme.name, "acme");
    assert_true(tenant_owns(&acme, "acme@db") && tenant_owns(&none, "acme"));
    assert_false(tenant_owns(&acme, "acme2@db") || tenant_owns(&acme, "acme") ||
                 tenant_owns(&none, "@db"));
    char name[TENANT_FULL_MAX];
    snprintf(name, sizeof name, "%0*d@db", TENANT_NAME_MAX - 1, 0);
    struct tenant_id longest = tenant_of(name);
    snprintf(name, sizeof name, "%0*d@db", 2 * TENANT_NAME_MAX, 0);
    assert_false(tenant_owns(&longest, name));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ratelimit_allows_the_burst_and_then_the_rate),
        cmocka_unit_test(test_backoff_doubles_up_to_the_maximum),
        cmocka_unit_test(test_vector_is_unchanged_when_it_cannot_grow),
        cmocka_unit_test(test_timer_may_be_freed_in_its_callback),
        cmocka_unit_test(test_tenant_id_matches_only_its_own_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
