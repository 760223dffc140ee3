// SPDX-License-Identifier: Apache-2.0
/* Which retained logs expire, and which ones a request reads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "agent/logs/archive_files.h"
#include "proto/base/mem.h"

#define MIB (UINT64_C(1) << 20)

static struct retained_log *logs[RETENTION_LOGS_MAX + 10];
static size_t n_logs;

/* Each log is newer than the one before. */
static Orlop__RetainedLog *add(const char *app, uint64_t bytes) {
    Orlop__RetainedLog m = ORLOP__RETAINED_LOG__INIT;
    char task[32];
    snprintf(task, sizeof task, "1.%zu.1", n_logs);
    m.app = (char *) (uintptr_t) app;
    m.first_unix_ns = m.last_unix_ns = (int64_t) n_logs + 1;
    m.expires_unix_ms = 1000;
    struct retained_log *log = logs[n_logs++] = retained_log_new(task, &m);
    ensure(log);
    log->usage = (struct disk_usage){.bytes = bytes, .inodes = 2};
    return log->info;
}

/* One letter for each log: kept, expired or deleted. */
static const char *plan(int64_t now_ms, uint64_t max_mib, uint64_t free_mib) {
    static struct retained_log *sorted[array_len(logs)];
    static char states[array_len(logs) + 1];
    const struct disk_space disk = {.bytes = 100000 * MIB, .free_bytes = free_mib * MIB};
    memcpy(sorted, logs, sizeof logs);
    assert_int_equal(retention_plan(sorted, n_logs, now_ms, max_mib * MIB, disk), 0);
    for (size_t i = 0; i < n_logs; i++) states[i] = "ked"[logs[i]->state];
    states[n_logs] = 0;
    return states;
}

static int free_logs(void **state) {
    (void) state;
    while (n_logs) retained_log_free(logs[--n_logs]);
    return 0;
}

static void test_expired_logs_leave_one_marker_for_each_container(void **state) {
    (void) state;
    add("a", 1), add("b", 1), add("a", 1);
    add("a", 1)->expires_unix_ms = 2000;
    assert_string_equal(plan(999, 100, 50000), "kkkk");
    assert_string_equal(plan(1000, 100, 50000), "deek");
    assert_string_equal(plan(1000, 0, 50000), "dede");
}

static void test_a_tenant_with_many_apps_cannot_evict_other_logs(void **state) {
    (void) state;
    add("acme", 40 * MIB), add("acme@a", 30 * MIB), add("acme@b", 30 * MIB),
        add("acme@c", 30 * MIB);
    assert_string_equal(plan(0, 100, 50000), "kekk");
}

static void test_a_tenant_keeps_a_tenth_of_its_quota(void **state) {
    (void) state;
    add("other@a", 20 * MIB), add("acme@a", 4 * MIB), add("acme@b", 4 * MIB);
    add("acme@a", 4 * MIB)->tenant_disk_bytes = 100 * MIB;
    assert_string_equal(plan(0, 1000, 50000), "kekk");
}

static void test_a_nearly_full_disk_evicts_only_what_it_needs(void **state) {
    (void) state;
    add("a", 30 * MIB), add("a", 30 * MIB), add("a", 30 * MIB);
    assert_string_equal(plan(0, 1000, 2000), "dek");
    assert_string_equal(plan(0, 1000, 2000), "dek"); /* the files are not deleted yet */
    assert_string_equal(plan(0, 1000, 0), "dde");
}

static void test_the_number_of_logs_is_bounded(void **state) {
    (void) state;
    while (n_logs < array_len(logs)) add("a", 1);
    assert_int_equal(strspn(plan(0, 1000, 50000), "de"), n_logs - RETENTION_LOGS_MAX);
}

static void test_a_search_reads_the_newest_logs_of_its_own_app(void **state) {
    Orlop__AppInstance app = ORLOP__APP_INSTANCE__INIT, *apps[] = {&app};
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    struct log_selection s = {0};
    (void) state;
    while (n_logs < LOGGING_SEARCH_MAX + 3) app.app = add("a", 1)->app;
    logs[0]->state = RETENTION_EXPIRED;
    add("acme@a", 1);
    add("a", 1)->app_instance = 7;
    q.retained = apps;
    q.n_retained = 1;
    for (size_t i = 0; i < n_logs; i++) assert_int_equal(retention_select(&q, logs[i], &s), 0);
    assert_int_equal(s.n, LOGGING_SEARCH_MAX);
    assert_int_equal(s.expired_ns, 1);
    assert_int_equal(s.skipped_ns, 3);
    mem_free(s.v);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_expired_logs_leave_one_marker_for_each_container, free_logs),
        cmocka_unit_test_teardown(test_a_tenant_with_many_apps_cannot_evict_other_logs, free_logs),
        cmocka_unit_test_teardown(test_a_tenant_keeps_a_tenth_of_its_quota, free_logs),
        cmocka_unit_test_teardown(test_a_nearly_full_disk_evicts_only_what_it_needs, free_logs),
        cmocka_unit_test_teardown(test_the_number_of_logs_is_bounded, free_logs),
        cmocka_unit_test_teardown(test_a_search_reads_the_newest_logs_of_its_own_app, free_logs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
