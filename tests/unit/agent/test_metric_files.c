// SPDX-License-Identifier: Apache-2.0
/* The files with thirty days of metrics: sums, gaps, the ring, damage and limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/metrics/metric_files.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { NOW = 6000000, DAY = SERIES_LONG_STEPS / 30 }; /* steps */

static char path[32];
static int directory;

struct found {
    size_t series, points; /* those with samples */
    double sum;
};

static int setup(void **) {
    snprintf(path, sizeof path, "/tmp/orlop-metrics-XXXXXX");
    directory = mkdtemp(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    return directory < 0;
}

static int teardown(void **) {
    auto_dir DIR *d = fd_entries(directory);
    for (const struct dirent *e; (e = fd_next_entry(d));) (void) unlinkat(directory, e->d_name, 0);
    fd_close(&directory);
    return rmdir(path);
}

static void add(const char *app, const char *service, int64_t step, double value) {
    const struct metric_sums sums = {.samples = 1, .known = 1, .values = {value}};
    assert_in_range(metric_files_add(directory, (struct metric_key){app, service, ""}, step, &sums),
                    0, 1);
}

static struct series_window window;

static void visit(void *ctx, struct metric_key, const struct metric_sums *points) {
    struct found *f = ctx;
    f->series++;
    for (size_t i = 0; i < window.points; i++) {
        f->points += points[i].samples > 0;
        f->sum += points[i].values[0];
    }
}

static struct found read_hours(const char *app, uint32_t hours) {
    struct found f = {0};
    window = series_window_of(hours, (int64_t) NOW * SERIES_LONG_STEP_MS, 0);
    assert_int_equal(metric_files_read(directory, app, &window, visit, &f), 0);
    return f;
}

static void test_steps_add_up_and_others_are_gaps(void **) {
    add("shop", "web", NOW, 1);
    add("shop", "web", NOW, 2);
    add("shop", "web", NOW - DAY / 2, 10);
    add("shop", "web", NOW - 29 * DAY, 100);
    add("shop", "web", NOW + 5, 1000); /* by a clock that was ahead */
    assert_int_equal(read_hours("shop", 1).sum, 3);
    assert_int_equal(read_hours("shop", 24).sum, 13);
    assert_int_equal(read_hours("shop", 24).points, 2);
    assert_int_equal(read_hours("shop", UINT32_MAX).sum, 113);
}

static void test_a_step_replaces_the_one_thirty_days_before(void **) {
    add("shop", "web", NOW - SERIES_LONG_STEPS - 1, 100);
    add("shop", "web", NOW - SERIES_LONG_STEPS, 10);
    assert_int_equal(read_hours("shop", 1).series, 0);
    add("shop", "web", NOW, 1);
    assert_int_equal(read_hours("shop", SERIES_LONG_HOURS).sum, 1);
}

static void test_owners_see_only_their_own(void **) {
    add("shop", "web", NOW, 1);
    add("shop2", "web", NOW, 10);
    add("acme@shop", "web", NOW, 100);
    assert_int_equal(read_hours("shop", 1).sum, 1);
    assert_int_equal(read_hours("", 1).sum, 11);
    assert_int_equal(read_hours("acme@", 1).sum, 100);
    assert_int_equal(read_hours("acm@", 1).series, 0);
}

static void test_a_truncated_file_is_a_gap_and_is_used_again(void **) {
    add("shop", "web", NOW - 1, 10);
    auto_dir DIR *d = fd_entries(directory);
    auto_fd int fd = openat(directory, fd_next_entry(d)->d_name, O_WRONLY | O_CLOEXEC);
    assert_int_equal(ftruncate(fd, 7), 0);
    assert_int_equal(read_hours("shop", 1).series, 0);
    add("shop", "web", NOW, 1);
    assert_int_equal(read_hours("shop", 1).sum, 1);
}

static void test_a_tenant_with_many_services_evicts_only_its_own(void **) {
    char service[16];
    add("shop", "web", NOW, 1);
    for (int i = 0; i < METRIC_FILES_MAX + 10; i++) {
        snprintf(service, sizeof service, "s%d", i);
        add("acme@shop", service, NOW, 1);
    }
    assert_int_equal(metric_files_prune(directory, clock_unix_ms()), METRIC_FILES_MAX);
    assert_int_equal(read_hours("shop", 1).series, 1);
    assert_int_equal(read_hours("acme@", 1).series, METRIC_FILES_MAX - 1);
    assert_int_equal(metric_files_prune(directory, clock_unix_ms() + INT64_C(31) * 86400000), 0);
    assert_int_equal(read_hours("acme@", 1).series, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_steps_add_up_and_others_are_gaps, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_step_replaces_the_one_thirty_days_before, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_owners_see_only_their_own, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_truncated_file_is_a_gap_and_is_used_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_with_many_services_evicts_only_its_own, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
