// SPDX-License-Identifier: Apache-2.0
/* When a canary release is reverted, and how often that is wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/features/canary/verdict.h"

static uint32_t next_random(uint64_t *seed) {
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t) (*seed >> 33);
}

static enum verdict final_verdict(uint64_t new_errors, uint64_t new_requests, uint64_t old_errors,
                                  uint64_t old_requests) {
    char reason[VERDICT_REASON_MAX];
    const Orlop__CanaryCounts c = {.new_errors = new_errors,
                                   .new_requests = new_requests,
                                   .old_errors = old_errors,
                                   .old_requests = old_requests};
    return verdict_decide(&c, true, reason);
}

static void test_thresholds(void **) {
    assert_int_equal(final_verdict(0, 0, 0, 0), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(4, 8, 0, 1000), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(5, 25, 0, 225), VERDICT_REVERT);
    assert_int_equal(final_verdict(100, 100, 900, 900), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(100, 100, 540, 900), VERDICT_REVERT);
    assert_int_equal(final_verdict(900, 100000, 0, 900000), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(12000, 100000, 90000, 900000), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(1ULL << 50, 1ULL << 52, 1ULL << 50, 1ULL << 60), VERDICT_REVERT);
}

static void test_mostly_failed_requests_are_never_promoted(void **) {
    char reason[VERDICT_REASON_MAX];
    Orlop__CanaryCounts c = {.new_requests = 7, .new_errors = 7, .old_requests = 8};
    assert_int_equal(verdict_decide(&c, false, reason), VERDICT_WAIT); /* p = 1 / 6435 */
    assert_int_equal(verdict_decide(&c, true, reason), VERDICT_REVERT);
    c.new_requests = c.new_errors = 8;
    assert_int_equal(verdict_decide(&c, false, reason), VERDICT_REVERT); /* p = 1 / 12870 */
    assert_int_equal(final_verdict(4, 4, 0, 1000), VERDICT_REVERT);
    assert_int_equal(final_verdict(4, 4, 3, 4), VERDICT_PROMOTE);
    assert_int_equal(final_verdict(1, 1, 0, 0), VERDICT_REVERT);
    assert_int_equal(final_verdict(50, 50, 0, 0), VERDICT_REVERT);
    assert_int_equal(final_verdict(15, 50, 0, 0), VERDICT_REVERT);
}

static void test_an_unreachable_canary_is_reverted_at_the_end(void **) {
    char reason[VERDICT_REASON_MAX];
    Orlop__CanaryCounts c = {.old_requests = 100, .redispatched = 10};
    assert_int_equal(verdict_decide(&c, false, reason), VERDICT_WAIT);
    assert_int_equal(verdict_decide(&c, true, reason), VERDICT_REVERT);
    c.new_requests = 1;
    assert_int_equal(verdict_decide(&c, true, reason), VERDICT_PROMOTE);
}

static bool missed_share(uint64_t new_requests, uint64_t old_requests) {
    char reason[VERDICT_REASON_MAX];
    const Orlop__CanaryCounts c = {.new_requests = new_requests, .old_requests = old_requests};
    return verdict_got_too_few_requests(&c, 10, reason);
}

static void test_a_canary_must_get_its_share(void **) {
    assert_false(missed_share(0, 0));
    assert_false(missed_share(0, 99));
    assert_true(missed_share(0, 100));
    assert_true(missed_share(50, 10000));
    assert_false(missed_share(500, 10000));
}

static void test_limits_without_an_old_revision(void **) {
    char reason[VERDICT_REASON_MAX];
    Orlop__CanaryCounts c = {.new_requests = 100, .new_errors = 10};
    assert_int_equal(verdict_decide_without_baseline(&c, true, reason), VERDICT_PROMOTE);
    c.new_errors = 11;
    assert_int_equal(verdict_decide_without_baseline(&c, false, reason), VERDICT_WAIT);
    assert_int_equal(verdict_decide_without_baseline(&c, true, reason), VERDICT_REVERT);
    c.new_errors = 51;
    assert_int_equal(verdict_decide_without_baseline(&c, false, reason), VERDICT_REVERT);
}

/* How many of 1000 releases are reverted within SECONDS, at ten requests a second and a share of 10%. */
static unsigned reverted(unsigned new_percent, unsigned old_percent, unsigned seconds) {
    char reason[VERDICT_REASON_MAX];
    uint64_t seed = 1;
    unsigned n = 0;
    for (int release = 0; release < 1000; release++) {
        Orlop__CanaryCounts c = ORLOP__CANARY_COUNTS__INIT;
        enum verdict v = VERDICT_WAIT;
        while (v == VERDICT_WAIT) {
            c.new_requests++;
            c.new_errors += next_random(&seed) % 100 < new_percent;
            c.old_requests += 9;
            for (int i = 0; i < 9; i++) c.old_errors += next_random(&seed) % 100 < old_percent;
            v = verdict_decide(&c, c.new_requests == seconds, reason);
        }
        n += v == VERDICT_REVERT;
    }
    return n;
}

static void test_repeated_looks_rarely_err(void **) {
    assert_in_range(reverted(2, 2, 300), 0, 3);
    assert_in_range(reverted(20, 20, 300), 0, 3);
    assert_int_equal(reverted(20, 0, 100), 1000);
    assert_int_equal(reverted(20, 2, 300), 1000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_thresholds),
        cmocka_unit_test(test_mostly_failed_requests_are_never_promoted),
        cmocka_unit_test(test_an_unreachable_canary_is_reverted_at_the_end),
        cmocka_unit_test(test_a_canary_must_get_its_share),
        cmocka_unit_test(test_limits_without_an_old_revision),
        cmocka_unit_test(test_repeated_looks_rarely_err),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
