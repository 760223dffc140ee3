// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/features/usage/state/account.h"

static const int64_t day_ms = USAGE_DAY_MS, midnight_ms = INT64_C(20000) * USAGE_DAY_MS;
static const Orlop__UsageAmount used = {.cpu_usec = 7, .sent_bytes = UINT64_MAX / 2 + 1};
static Orlop__UsageReservation reserved = {.cpu_millis = 500, .memory_mib = 2, .disk_mib = 3};

static Orlop__UsageAccount *account_at(struct arena *a, int64_t ms) {
    Orlop__UsageAccount m = ORLOP__USAGE_ACCOUNT__INIT;
    m.reserved = &reserved;
    m.counted_unix_ms = ms;
    return usage_account_advance(a, &m, ms, NULL);
}

static void test_a_reservation_is_split_at_midnight(void **) {
    SCOPED_ARENA(a, 1 << 20);
    const Orlop__UsageAccount *m =
        usage_account_advance(&a, account_at(&a, midnight_ms - 1000), midnight_ms + 3000, &used);
    assert_int_equal(m->n_days, 2);
    assert_int_equal(m->days[0]->day, 19999);
    assert_int_equal(m->days[0]->reserved_cpu_usec, 500000);
    assert_int_equal(m->days[0]->cpu_usec, 0);
    assert_int_equal(m->days[1]->memory_mib_ms, 6000);
    assert_int_equal(m->days[1]->disk_mib_ms, 9000);
    assert_int_equal(m->days[1]->cpu_usec, 7);
}

static void test_a_wrong_clock_neither_erases_nor_adds_usage(void **) {
    SCOPED_ARENA(a, 1 << 20);
    const Orlop__UsageAccount *m = account_at(&a, midnight_ms);
    m = usage_account_advance(&a, m, midnight_ms + 1000, &used);
    m = usage_account_advance(&a, m, midnight_ms + 3650 * day_ms, &used);
    m = usage_account_advance(&a, m, midnight_ms + 2000, NULL);
    assert_int_equal(m->n_days, 1);
    assert_int_equal(m->days[0]->memory_mib_ms, 2000);
    assert_int_equal(m->days[0]->cpu_usec, 14);
    assert_true(m->days[0]->sent_bytes == UINT64_MAX);
}

static void test_only_the_newest_days_are_kept(void **) {
    SCOPED_ARENA(a, 64 << 20);
    const Orlop__UsageAccount *m = account_at(&a, midnight_ms);
    for (int64_t day = 0; day < USAGE_DAYS_KEPT + 5; day++)
        m = usage_account_advance(&a, m, midnight_ms + day * day_ms, &used);
    assert_int_equal(m->n_days, USAGE_DAYS_KEPT);
    assert_int_equal(m->days[0]->day, 20005);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_reservation_is_split_at_midnight),
        cmocka_unit_test(test_a_wrong_clock_neither_erases_nor_adds_usage),
        cmocka_unit_test(test_only_the_newest_days_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
