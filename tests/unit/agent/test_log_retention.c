// SPDX-License-Identifier: Apache-2.0
/* Which retained logs expire, and which ones a request reads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/logs/archive_files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/logfile.h"

constexpr uint64_t MIB = UINT64_C(1) << 20;

static struct retained_log *logs[RETENTION_LOGS_MAX + 10];
static size_t n_logs;

/* Each log is newer than the one before. */
static Orlop__RetainedLog *add(const char *app, uint64_t bytes) {
    Orlop__RetainedLog m = ORLOP__RETAINED_LOG__INIT;
    char task[32];
    snprintf(task, sizeof task, "1.%zu.1", n_logs);
    m.app = app;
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

static int free_logs(void **) {
    while (n_logs) retained_log_free(logs[--n_logs]);
    return 0;
}

static void test_expired_logs_leave_one_marker_for_each_container(void **) {
    add("a", 1), add("b", 1), add("a", 1);
    add("a", 1)->expires_unix_ms = 2000;
    assert_string_equal(plan(999, 100, 50000), "kkkk");
    assert_string_equal(plan(1000, 100, 50000), "deek");
    assert_string_equal(plan(1000, 0, 50000), "dede");
}

static void test_a_tenant_with_many_apps_cannot_evict_other_logs(void **) {
    add("acme", 40 * MIB), add("acme@a", 30 * MIB), add("acme@b", 30 * MIB),
        add("acme@c", 30 * MIB);
    assert_string_equal(plan(0, 100, 50000), "kekk");
}

static void test_a_tenant_keeps_a_tenth_of_its_quota(void **) {
    add("other@a", 20 * MIB), add("acme@a", 4 * MIB), add("acme@b", 4 * MIB);
    add("acme@a", 4 * MIB)->tenant_disk_bytes = 100 * MIB;
    assert_string_equal(plan(0, 1000, 50000), "kekk");
}

static void test_a_nearly_full_disk_evicts_only_what_it_needs(void **) {
    add("a", 30 * MIB), add("a", 30 * MIB), add("a", 30 * MIB);
    assert_string_equal(plan(0, 1000, 2000), "dek");
    assert_string_equal(plan(0, 1000, 2000), "dek"); /* the files are not deleted yet */
    assert_string_equal(plan(0, 1000, 0), "dde");
}

static void test_the_number_of_logs_is_bounded(void **) {
    while (n_logs < array_len(logs)) add("a", 1);
    assert_int_equal(strspn(plan(0, 1000, 50000), "de"), n_logs - RETENTION_LOGS_MAX);
}

static void test_a_search_reads_the_newest_logs_of_its_own_app(void **) {
    Orlop__AppInstance app = ORLOP__APP_INSTANCE__INIT, *apps[] = {&app};
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    struct log_selection s = {0};
    while (n_logs < LOGGING_SEARCH_MAX + 3) app.app = add("a", 1)->app;
    logs[0]->state = RETENTION_EXPIRED;
    add("acme@a", 1);
    add("a", 1)->app_instance = 7;
    q.retained = apps;
    q.n_retained = 1;
    for (size_t i = 0; i < n_logs; i++)
        assert_int_equal(retention_select_if_matching(&q, logs[i], &s), 0);
    assert_int_equal(s.n, LOGGING_SEARCH_MAX);
    assert_int_equal(s.expired_ns, 1);
    assert_int_equal(s.skipped_ns, 3);
    mem_free(s.v);
}

/* A state directory in which the first task has a log of four files, of 1 MiB each. */
static int make_task_log(void **state) {
    static char lines[MIB];
    char name[64], *path = *state = mem_strdup("/tmp/orlop-test-retention-XXXXXX");
    assert_true(path && mkdtemp(path));
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fd_mkdirs(dir, "tasks/1.0.1/log", 0700), 0);
    for (size_t i = 0; i < sizeof lines; i++) lines[i] = i % 1024 == 1023 ? '\n' : 'x';
    for (int n = 1; n <= 4; n++) {
        const struct log_record record = log_record_make(n, 0, LOG_STDOUT);
        snprintf(name, sizeof name, "tasks/1.0.1/log/%d.log", n);
        assert_int_equal(fd_replace_file(dir, name, lines, sizeof lines, 0600), 0);
        snprintf(name, sizeof name, "tasks/1.0.1/log/%d.idx", n);
        assert_int_equal(fd_replace_file(dir, name, &record, sizeof record, 0600), 0);
    }
    return 0;
}

static int remove_task_log(void **state) {
    auto_free char *path = *state;
    return fd_remove_tree(AT_FDCWD, path) | free_logs(state);
}

static void test_a_log_above_the_quota_keeps_its_end(void **state) {
    add("acme@shop", 0)->tenant_disk_bytes = 25 * MIB;
    assert_int_equal(archive_files_store(*state, logs[0]), 0);
    assert_in_range(logs[0]->usage.bytes, 2 * MIB, 25 * MIB / RETENTION_TENANT_DIVISOR);
    assert_int_equal(logs[0]->info->first_unix_ns, 0); /* so searches report the gap */
    assert_int_equal(logs[0]->info->last_unix_ns, 4);
}

static void test_a_log_that_cannot_be_stored_leaves_a_marker(void **state) {
    auto_free char *info = mem_printf("%s/tasks/1.0.1/log/info", (char *) *state);
    assert_int_equal(fd_mkdirs(AT_FDCWD, info, 0700), 0);
    add("shop", 0);
    assert_int_equal(archive_files_store(*state, logs[0]), -EISDIR);
    assert_int_equal(logs[0]->state, RETENTION_EXPIRED);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_expired_logs_leave_one_marker_for_each_container, free_logs),
        cmocka_unit_test_teardown(test_a_tenant_with_many_apps_cannot_evict_other_logs, free_logs),
        cmocka_unit_test_teardown(test_a_tenant_keeps_a_tenth_of_its_quota, free_logs),
        cmocka_unit_test_teardown(test_a_nearly_full_disk_evicts_only_what_it_needs, free_logs),
        cmocka_unit_test_teardown(test_the_number_of_logs_is_bounded, free_logs),
        cmocka_unit_test_teardown(test_a_search_reads_the_newest_logs_of_its_own_app, free_logs),
        cmocka_unit_test_setup_teardown(test_a_log_above_the_quota_keeps_its_end, make_task_log,
                                        remove_task_log),
        cmocka_unit_test_setup_teardown(test_a_log_that_cannot_be_stored_leaves_a_marker,
                                        make_task_log, remove_task_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
