// SPDX-License-Identifier: Apache-2.0
/* Which changes make an anonymous volume count as data. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/anonymous_scan.h"
#include "agent/prepare/volumes.h"
#include "proto/base/fd.h"

#define EMPTY "anon/empty/_data/"
#define FILLED "anon/filled/_data/"

static char dir[64];

static void put(const char *path, const char *text) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    assert_int_equal(fd_write_all(fd, text, strlen(text)), 0);
}

static bool unchanged(void) {
    return anonymous_volumes_are_unchanged("anon", &(struct anonymous_scan){0});
}

static int setup(void **) {
    const struct timespec built[2] = {{.tv_sec = 1000}, {.tv_sec = 1000}};
    snprintf(dir, sizeof dir, "/tmp/orlop-anonymous-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "image/data/sub", 0755), 0);
    assert_int_equal(mkdir("anon", 0700), 0);
    put("image/data/a", "one");
    put("image/data/sub/b", "two");
    assert_int_equal(utimensat(AT_FDCWD, "image/data/sub/b", built, 0), 0);
    auto_fd int root = open("image", O_PATH | O_CLOEXEC);
    assert_int_equal(volumes_make("anon/filled", "", root, "/data", NULL), 0);
    assert_int_equal(volumes_make("anon/empty", "", root, "/none", NULL), 0);
    assert_true(unchanged());
    return 0;
}

static int teardown(void **) {
    return chdir("/") < 0 ? -1 : fd_remove_tree(AT_FDCWD, dir);
}

static void test_a_new_file_is_data_until_it_is_deleted(void **) {
    put(EMPTY "new", "");
    assert_false(unchanged());
    assert_int_equal(rename(EMPTY "new", FILLED "sub/new"), 0);
    assert_false(unchanged());
    assert_int_equal(unlink(FILLED "sub/new"), 0);
    assert_true(unchanged());
}

static void test_an_overwrite_of_the_same_size_is_data(void **) {
    put(FILLED "sub/b", "TWO");
    assert_false(unchanged());
}

static void test_a_rename_or_deletion_is_data(void **) {
    assert_int_equal(rename(FILLED "sub/b", FILLED "b"), 0);
    assert_false(unchanged());
    assert_int_equal(unlink(FILLED "b"), 0);
    assert_false(unchanged());
}

static void test_directories_fifos_and_modes_are_not_data(void **) {
    assert_int_equal(mkdir(EMPTY "cache", 0700), 0);
    assert_int_equal(mkfifo(EMPTY "cache/fifo", 0600), 0);
    assert_int_equal(chmod(FILLED "a", 0600), 0);
    assert_true(unchanged());
}

static void test_files_from_an_older_agent_are_data(void **) {
    assert_int_equal(unlink("anon/filled/initial"), 0);
    assert_false(unchanged());
}

static void test_a_disk_image_is_data(void **) {
    put("anon/empty/disk", "");
    assert_false(unchanged());
}

static void test_a_tree_beyond_the_limit_is_data(void **) {
    char path[256] = EMPTY;
    for (int i = 0; i < ANONYMOUS_DEPTH_MAX; i++) memcpy(path + strlen(path), "d/", 3);
    assert_int_equal(fd_mkdirs(AT_FDCWD, path, 0700), 0);
    assert_false(unchanged());
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_new_file_is_data_until_it_is_deleted),
        T(test_an_overwrite_of_the_same_size_is_data),
        T(test_a_rename_or_deletion_is_data),
        T(test_directories_fifos_and_modes_are_not_data),
        T(test_files_from_an_older_agent_are_data),
        T(test_a_disk_image_is_data),
        T(test_a_tree_beyond_the_limit_is_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
