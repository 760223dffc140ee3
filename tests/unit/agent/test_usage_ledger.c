// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/usage/ledger.h"

static char path[] = "/tmp/orlop-ledger-XXXXXX";
static struct ledger *ledger;

static int open_ledger(void **) {
    ledger_free(ledger);
    return (ledger = ledger_new(path)) ? 0 : -1;
}

static int remove_ledger(void **) {
    ledger_free(ledger);
    ledger = NULL;
    return unlink(path);
}

static void add_counter(const char *attempt, int64_t cpu_usec, bool ended) {
    ledger_add(ledger, &(struct ledger_sample){"acme", attempt, cpu_usec, -1, ended}, 1);
}

/* Returns the report's ID. */
static uint64_t expect_report(uint64_t counted, uint64_t cpu_usec) {
    Orlop__UsageReport report;
    SCOPED_ARENA(a, 1 << 20);
    assert_int_equal(ledger_ack_and_get_report(ledger, counted, &a, &report), 0);
    assert_int_equal(report.n_tenants, cpu_usec != 0);
    if (cpu_usec) assert_int_equal(report.tenants[0]->cpu_usec, cpu_usec);
    return report.id;
}

static void test_a_report_is_repeated_until_it_is_counted(void **state) {
    add_counter("a", 10, false);
    const uint64_t first = expect_report(0, 10);
    add_counter("a", 15, false);
    assert_int_equal(open_ledger(state), 0);
    assert_int_equal(expect_report(0, 10), first);
    const uint64_t second = expect_report(first, 5);
    (void) expect_report(second, 0);
    assert_int_equal(open_ledger(state), 0);
    (void) expect_report(second, 0);
}

static void test_a_counter_is_counted_once(void **state) {
    add_counter("a", 10, false);
    add_counter("a", 30, true);
    add_counter("a", 20, false); /* read before the end, but added after it */
    assert_int_equal(open_ledger(state), 0);
    add_counter("a", 30, true); /* the cleanup is repeated */
    add_counter("b", 1, true);
    add_counter(NULL, 100, false);
    add_counter(NULL, 100, false);
    (void) expect_report(0, 231);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_report_is_repeated_until_it_is_counted, open_ledger,
                                        remove_ledger),
        cmocka_unit_test_setup_teardown(test_a_counter_is_counted_once, open_ledger, remove_ledger),
    };
    const int fd = mkstemp(path); /* an empty file, as after a power failure */
    return fd < 0 || close(fd) < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
