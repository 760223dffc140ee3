// SPDX-License-Identifier: Apache-2.0
/* The parts of the macOS port that run on any system. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/fd.h"
#include "proto/platform/dirscan.h"
#include "proto/platform/wire_errno.h"

static void test_errno_values_of_macos(void **) {
    assert_int_equal(darwin_errno_from_linux(ENOENT), 2);
    assert_int_equal(darwin_errno_from_linux(EAGAIN), 35);
    assert_int_equal(darwin_errno_from_linux(EDEADLK), 11);
    assert_int_equal(darwin_errno_from_linux(ENOSYS), 78);
    assert_int_equal(darwin_errno_from_linux(ENOKEY), DARWIN_LINUX_ERRNO_BASE + ENOKEY);
    assert_int_equal(darwin_errno_to_linux(45), ENOTSUP);
    assert_int_equal(darwin_errno_to_linux(102), ENOTSUP);
    assert_int_equal(darwin_errno_to_linux(80), EIO); /* EAUTH */
}

static void test_every_errno_on_the_wire_survives_a_round_trip(void **) {
    for (int code = 0; code <= 4095; code++)
        assert_int_equal(darwin_errno_to_linux(darwin_errno_from_linux(code)), code);
}

enum { LOG_MAX = 256 };
static struct dirscan scan;

/* Like `orlop watch`, it watches a new directory at once. All of them are at the top. */
static int log_event(void *log, const struct dirwatch_event *e) {
    size_t n = strlen(log);
    snprintf((char *) log + n, LOG_MAX - n, "%d%s%s%s ", e->id,
             e->added     ? "+"
             : e->removed ? "-"
                          : "~",
             e->name, e->is_dir ? "/" : "");
    return e->added && e->is_dir ? dirscan_add(&scan, e->name) : 0;
}

static void expect_events(const char *expected) {
    char log[LOG_MAX] = "";
    assert_true(dirscan_compare(&scan, log_event, log) >= 0);
    assert_string_equal(log, expected);
}

static void append_to(const char *path) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    assert_int_equal(fd_write_all(fd, "x", 1), 0);
}

static void test_scan_reports_changes_of_files(void **) {
    append_to("file");
    assert_int_equal(dirscan_add(&scan, "missing"), -ENOENT);
    assert_int_equal(dirscan_add(&scan, "file"), -ENOTDIR);
    assert_int_equal(dirscan_add(&scan, "."), 1);
    expect_events("");

    append_to("file");
    assert_int_equal(dirscan_add(&scan, "./."), 1); /* loses no pending change */
    expect_events("1~file ");

    append_to("new");
    assert_int_equal(rename("new", "file"), 0); /* as an editor saves */
    expect_events("1-file 1+file ");

    assert_int_equal(unlink("file"), 0);
    expect_events("1-file ");
    expect_events("");
}

static void test_scan_follows_directories(void **) {
    assert_int_equal(dirscan_add(&scan, "."), 1);
    assert_int_equal(mkdir("a", 0700), 0);
    expect_events("1+a/ ");
    append_to("a/file");
    expect_events("2+file ");

    assert_int_equal(rename("a", "b"), 0);
    expect_events("1-a/ 1+b/ ");
    append_to("b/file");
    expect_events("3~file ");

    assert_int_equal(symlink("b", "link"), 0);
    expect_events("1+link ");
    assert_int_equal(unlink("link"), 0);
    expect_events("1-link ");
    assert_int_equal(fd_remove_tree(AT_FDCWD, "b"), 0);
    expect_events("1-b/ ");
    assert_int_equal(map_len(&scan.directories), 1);
}

static int reset_scan(void **) {
    dirscan_fini(&scan);
    scan = (struct dirscan){0};
    return 0;
}

int main(void) {
    char dir[] = "/tmp/orlop-darwin-XXXXXX";
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_errno_values_of_macos),
        cmocka_unit_test(test_every_errno_on_the_wire_survives_a_round_trip),
        cmocka_unit_test_teardown(test_scan_reports_changes_of_files, reset_scan),
        cmocka_unit_test_teardown(test_scan_follows_directories, reset_scan),
    };
    if (!mkdtemp(dir) || chdir(dir) < 0) return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return fd_remove_tree(AT_FDCWD, dir) < 0 || failed;
}
