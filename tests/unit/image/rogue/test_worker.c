// SPDX-License-Identifier: Apache-2.0
/* What the agent does about an orlop-import that was taken over: import.c, beside this program, is
 * one. The clock and the disk are this test's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "runtime/image/store.h"

enum { BLOCK = 4096 };

static struct {
    char dir[32];
    struct image_store *store;
    int64_t minutes;                 /* that pass between two looks at the clock */
    uint64_t left[2], inodes, looks; /* blocks of the disk: at the first look, and at all others */
} t;

int clock_gettime(clockid_t id, struct timespec *ret) {
    static int64_t passed;
    int r = (int) syscall(SYS_clock_gettime, id, ret);
    if (id == CLOCK_MONOTONIC) ret->tv_sec += (passed += t.minutes) * 60;
    return r;
}

int fstatvfs(int fd, struct statvfs *ret) {
    (void) fd;
    *ret = (struct statvfs){.f_frsize = BLOCK,
                            .f_bavail = t.left[t.looks++ > 0],
                            .f_files = t.inodes,
                            .f_favail = t.inodes};
    return 0;
}

static int setup(void **state) {
    struct err err = {0};
    (void) state;
    memcpy(t.dir, "/tmp/orlop-rogue-XXXXXX", 24);
    if (!mkdtemp(t.dir) || image_store_open(t.dir, &t.store, &err) < 0) return -1;
    t.left[0] = t.left[1] = t.inodes = 1 << 30;
    t.minutes = 10; /* so that what nothing else ends, the hours do */
    t.looks = 0;
    return 0;
}

static int teardown(void **state) {
    (void) state;
    image_store_free(t.store);
    return fd_remove_tree(AT_FDCWD, t.dir);
}

static bool is_empty(const char *name) {
    struct dirent *e;
    DIR *d = fdopendir(openat(t.store->dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    assert_non_null(d);
    while ((e = readdir(d)) && e->d_name[0] == '.') continue;
    (void) closedir(d);
    return !e;
}

/* The import fails for this reason, and nothing of it is left. */
static void refused(const char *name, int code, const char *why) {
    struct image_info info;
    struct err err = {0};
    auto_fd int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    t.looks = 0;
    assert_int_equal(image_import(t.store, nothing, name, &info, &err), code);
    if (!strstr(err.text, why)) fail_msg("%s", err.text);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    assert_int_equal(errno, ECHILD);
    assert_true(is_empty("tmp"));
}

static void test_has_its_hours(void **state) {
    (void) state;
    t.minutes = 359;
    refused("silent", -ETIMEDOUT, "timed out after 360 minutes");
    t.minutes = 59;
    refused("idle", -ETIMEDOUT, "timed out after 60 minutes");
}

static void test_cannot_fill_the_disk(void **state) {
    (void) state;
    t.left[0] = image__limits_default.reserve_bytes / 2 / BLOCK;
    t.left[1] = t.left[0] - 1;
    refused("greedy", -ENOSPC, "MiB are left on its disk");
    assert_int_equal(t.looks, 2);
    t.left[1] = t.left[0];
    t.inodes = image__limits_default.reserve_inodes / 2 - 1;
    refused("greedy", -ENOSPC, "inodes are left on its disk");
}

static void test_takes_the_lock_once(void **state) {
    (void) state;
    refused("twice", -EPROTO, "unexpected message");
    refused("twice", -EPROTO, "unexpected message"); /* not left locked */
}

int main(void) {
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_has_its_hours),
        T(test_cannot_fill_the_disk),
        T(test_takes_the_lock_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
