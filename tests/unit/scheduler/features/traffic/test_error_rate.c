// SPDX-License-Identifier: Apache-2.0
/* When the 5xx responses of a route count as sustained. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "scheduler/features/traffic/error_rate.h"

static struct error_count found;

/* STEPS, newest first: a digit is the number of errors among REQUESTS, and "." is idle. */
static void add(struct error_rate *sum, const char *steps, uint32_t requests, uint64_t revision) {
    uint32_t all[64], errors[64];
    uint64_t revisions[64];
    Orlop__RouteErrorRate m = ORLOP__ROUTE_ERROR_RATE__INIT;
    for (size_t i = 0; steps[i]; i++) {
        all[i] = steps[i] == '.' ? 0 : requests;
        errors[i] = steps[i] == '.' ? 0 : (uint32_t) (steps[i] - '0');
        revisions[i] = revision;
    }
    m.requests = all;
    m.errors = errors;
    m.revisions = revisions;
    m.n_requests = m.n_errors = m.n_revisions = strlen(steps);
    error_rate_add(sum, &m);
}

static bool exceeds(const char *steps, uint32_t requests, uint32_t percent) {
    struct error_rate sum = {0};
    add(&sum, steps, requests, 1);
    return error_rate_exceeds(&sum, percent, &found);
}

static void test_threshold(void **) {
    assert_false(exceeds("1111111", 10, 10));
    assert_true(exceeds("2222222", 10, 10));
    assert_false(exceeds("2222222", 10, 20));
    assert_false(exceeds("9999999", 9, 100));
}

static void test_burst_and_recovery(void **) {
    assert_false(exceeds("9999000", 9, 10));
    assert_true(exceeds("9999900", 9, 10));
    assert_false(exceeds("0009999999999", 9, 10));
}

static void test_little_traffic(void **) {
    assert_false(exceeds("", 0, 10));
    assert_false(exceeds("..1", 1, 10));
    assert_true(exceeds("1.....1.....1.....1.....1", 1, 10));
    assert_int_equal(found.requests, 5);
}

static void test_sum_of_proxies(void **) {
    struct error_rate sum = {0};
    add(&sum, "1111111", 10, 4);
    add(&sum, "5555555", 10, 5);
    assert_true(error_rate_exceeds(&sum, 10, &found));
    assert_int_equal(found.revision, 5);
    add(&sum, "0000000", 40, 0);
    assert_false(error_rate_exceeds(&sum, 10, &found));
}

static void test_implausible_report(void **) {
    assert_false(exceeds("9999999", 1, 10));
    assert_false(exceeds("..............................99999", 9, 10));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_threshold),          cmocka_unit_test(test_burst_and_recovery),
        cmocka_unit_test(test_little_traffic),     cmocka_unit_test(test_sum_of_proxies),
        cmocka_unit_test(test_implausible_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
