// SPDX-License-Identifier: Apache-2.0
/* The tree walker, and the copy of an image's directory into a new volume. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "runtime/fs/copy_tree.h"
#include "runtime/fs/usage.h"
#include "runtime/fs/walk.h"

#define ok(call) assert_int_equal(call, 0)

enum { MIB = 1 << 20 };

static char dir[32];

static int set_up(void **) {
    snprintf(dir, sizeof dir, "/tmp/orlop-copy-XXXXXX");
    return !mkdtemp(dir) || chdir(dir) || mkdir("data", 0755) || mkdir("volume", 0755);
}

static int tear_down(void **) {
    return chdir("/") == 0 ? fd_remove_tree(AT_FDCWD, dir) : -1;
}

static int copy(void) {
    auto_fd int root = open(".", O_PATH | O_CLOEXEC);
    return copy_image_dir_if_volume_empty(root, "/data", "volume", NULL);
}

static struct stat stat_of(const char *path) {
    struct stat st;
    ok(lstat(path, &st));
    return st;
}

static void put_byte(const char *path, off_t at, char byte) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
}

static char byte_at(const char *path, off_t at) {
    char byte;
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    return byte;
}

static void test_hard_links_are_kept(void **) {
    ok(fd_mkdirs(AT_FDCWD, "data/a/deep", 0755));
    ok(mkdir("data/b", 0755));
    put_byte("outside", 0, 'x');
    ok(link("outside", "data/a/deep/one"));
    ok(link("outside", "data/b/two"));
    ok(symlink("../outside", "data/symlink"));
    ok(link("data/symlink", "data/symlink2"));
    ok(copy());
    assert_int_equal(stat_of("volume/a/deep/one").st_ino, stat_of("volume/b/two").st_ino);
    assert_int_equal(byte_at("volume/b/two", 0), 'x');
    assert_int_equal(stat_of("volume/symlink").st_ino, stat_of("volume/symlink2").st_ino);
    assert_int_equal(stat_of("outside").st_nlink, 3);
}

static void test_holes_are_kept(void **) {
    put_byte("data/sparse", 10 * MIB, 'a');
    put_byte("data/sparse", 30 * MIB, 'b');
    ok(truncate("data/sparse", 50 * MIB));
    put_byte("data/tail", 10 * MIB, 'c');
    ok(copy());
    assert_int_equal(stat_of("volume/sparse").st_size, 50 * MIB);
    assert_true(stat_of("volume/sparse").st_blocks * 512 < 5 * MIB);
    assert_int_equal(byte_at("volume/sparse", 0), 0);
    assert_int_equal(byte_at("volume/sparse", 10 * MIB), 'a');
    assert_int_equal(byte_at("volume/sparse", 30 * MIB), 'b');
    assert_int_equal(byte_at("volume/tail", 10 * MIB), 'c');
}

static void test_fifos_are_kept_and_sockets_skipped(void **) {
    const struct timespec times[2] = {{.tv_sec = 1000}, {.tv_sec = 2000}};
    ok(mkfifo("data/fifo", 0600));
    ok(chmod("data/fifo", 0662));
    ok(utimensat(AT_FDCWD, "data/fifo", times, 0));
    ok(mknod("data/socket", S_IFSOCK | 0600, 0));
    ok(link("data/socket", "data/socket2"));
    ok(copy());
    assert_int_equal(stat_of("volume/fifo").st_mode, S_IFIFO | 0662);
    assert_int_equal(stat_of("volume/fifo").st_mtime, 2000);
    ok(unlink("volume/fifo"));
    assert_true(copy_directory_is_empty("volume"));
}

static void test_attributes_are_kept(void **) {
    ok(mkdir("data/dir", 0700));
    put_byte("data/dir/file", 0, 'x');
    ok(chmod("data/dir/file", 04751));
    ssize_t size = setxattr("data/dir", "user.key", "value", 5, 0) == 0 ? 5 : -1;
    ok(copy());
    assert_int_equal(stat_of("volume/dir/file").st_mode, S_IFREG | 04751);
    assert_int_equal(getxattr("volume/dir", "user.key", NULL, 0), size);
}

static void test_depth_is_limited(void **) {
    struct disk_usage usage = {0};
    ok(chdir("data"));
    for (int i = 0; i < WALK_DEPTH_MAX; i++) ok(mkdir("d", 0755) || chdir("d"));
    auto_fd int deepest = open(".", O_PATH | O_CLOEXEC);
    ok(chdir(dir));
    ok(copy());
    disk_usage_add(AT_FDCWD, "volume", &usage);
    assert_int_equal(usage.inodes, WALK_DEPTH_MAX + 1);
    assert_false(usage.partial);

    ok(mkdirat(deepest, "d", 0755));
    ok(fd_remove_tree(AT_FDCWD, "volume/d"));
    assert_int_equal(copy(), -ELOOP);
    disk_usage_add(AT_FDCWD, "data", &usage);
    assert_true(usage.partial);
}

static int replace_then_descend(const struct walk_entry *e, void *flags) {
    assert_int_equal(e->depth, 0);
    ok(rename(e->name, "moved"));
    ok(symlink(".", e->name));
    return walk_children(e, *(unsigned *) flags, replace_then_descend, flags);
}

static void test_directory_replaced_by_symlink_is_not_followed(void **) {
    for (unsigned flags = 0; flags <= WALK_ONE_MOUNT; flags++) {
        ok(mkdir("dir", 0755));
        assert_int_equal(walk_path(AT_FDCWD, "dir", flags, replace_then_descend, &flags),
                         flags == WALK_HANDLES ? 0 : -ENOTDIR);
        ok(unlink("dir"));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_hard_links_are_kept, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_holes_are_kept, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_fifos_are_kept_and_sockets_skipped, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_attributes_are_kept, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_depth_is_limited, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_directory_replaced_by_symlink_is_not_followed, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
