// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/host/kernel_limits.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

static void put(int dir, const char *name, const char *text) {
    assert_int_equal(fd_replace_file(dir, name, text, strlen(text), 0600), 0);
}

static void has(int dir, const char *name, const char *want) {
    auto_free char *text = NULL;
    assert_int_equal(fd_read_file(dir, name, 64, &text, NULL), 0);
    assert_memory_equal(text, want, strlen(want));
}

static char path[32], record[64];

static int make_sys(void) {
    snprintf(path, sizeof path, "/tmp/orlop-limits-XXXXXX");
    assert_non_null(mkdtemp(path));
    snprintf(record, sizeof record, "%s/record", path);
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void test_limits_of_all_containers_are_raised_and_never_lowered(void **) {
    auto_fd int dir = make_sys();
    assert_int_equal(fd_mkdirs(dir, "fs/epoll", 0700), 0);
    put(dir, "fs/epoll/max_user_watches", "1000\n      ");
    put(dir, "fs/aio-max-nr", "9000000000\n");
    put(dir, "fs/pipe-user-pages-soft", "0\n"); /* no limit */
    put(dir, "fs/file-max", "400000\n");
    kernel_limits_raise(dir, record);
    has(dir, "fs/epoll/max_user_watches", "1000\n"); /* in a network namespace of its own */
    assert_int_equal(fd_mkdirs(dir, "net/ipv4/neigh/default", 0700), 0);
    put(dir, "net/ipv4/neigh/default/gc_thresh3", "1024\n");
    put(dir, "net/ipv4/ipfrag_high_thresh", "4194304\n");
    assert_int_equal(fd_mkdirs(dir, "user", 0700), 0);
    put(dir, "user/max_mnt_namespaces", "15000\n");
    kernel_limits_raise(dir, record); /* the others are not there */
    has(dir, "user/max_mnt_namespaces", "4194304");
    has(dir, "net/ipv4/ipfrag_high_thresh", "134217728");
    has(dir, "net/ipv4/neigh/default/gc_thresh3", "65536");
    has(dir, "fs/epoll/max_user_watches", "2147483647");
    has(dir, "fs/aio-max-nr", "9000000000\n");
    has(dir, "fs/file-max", "9223372036854775807");
    has(dir, "fs/pipe-user-pages-soft", "0\n");
    assert_int_equal(fd_remove_tree(AT_FDCWD, path), 0);
}

static void test_limits_are_given_back(void **) {
    auto_fd int dir = make_sys();
    assert_int_equal(fd_mkdirs(dir, "net/ipv4/neigh/default", 0700), 0);
    assert_int_equal(fd_mkdirs(dir, "fs/inotify", 0700), 0);
    put(dir, "net/ipv4/neigh/default/gc_thresh3", "1024\n");
    put(dir, "fs/inotify/max_user_instances", "128\n");
    put(dir, "fs/aio-max-nr", "65536\n");
    put(dir, "fs/pipe-user-pages-soft", "0\n");
    kernel_limits_raise(dir, record);
    put(dir, "fs/inotify/max_user_instances", "128\n"); /* as if killed before it was raised */
    kernel_limits_raise(dir, record);                   /* of the next agent */
    has(dir, "fs/inotify/max_user_instances", "1048576");
    put(dir, "fs/aio-max-nr", "2000000000\n"); /* somebody else's */
    kernel_limits_restore(dir, record);
    has(dir, "net/ipv4/neigh/default/gc_thresh3", "1024");
    has(dir, "fs/inotify/max_user_instances", "128");
    has(dir, "fs/aio-max-nr", "2000000000");
    has(dir, "fs/pipe-user-pages-soft", "0");
    assert_int_equal(access(record, F_OK), -1);
    put(dir, "fs/inotify/max_user_instances", "1048576\n");
    kernel_limits_restore(dir, record); /* once */
    has(dir, "fs/inotify/max_user_instances", "1048576");
    assert_int_equal(fd_remove_tree(AT_FDCWD, path), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_limits_of_all_containers_are_raised_and_never_lowered),
        cmocka_unit_test(test_limits_are_given_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
