// SPDX-License-Identifier: Apache-2.0
/* What erofs.c writes, as this machine's kernel reads it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/image/archive/erofs.h"

enum { MANY = 700, LARGE = 3 * 1024 * 1024 + 17 };

static char dir[] = "/tmp/orlop-disk-XXXXXX";

static int make_folder(int at, const char *name) {
    assert_int_equal(mkdirat(at, name, 0755), 0);
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

static void make_file(int at, const char *name, size_t size) {
    auto_fd int fd = openat(at, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
    auto_free char *data = mem_alloc(size + 1);
    assert_true(fd >= 0 && data);
    for (size_t i = 0; i < size; i++) data[i] = (char) (i * 7 + i / 4096);
    assert_int_equal(fd_write_all(fd, data, size), 0);
}

static void fill(int root) {
    auto_fd int many = make_folder(root, "many");
    auto_fd int deep = make_folder(many, "deep");
    char name[256];
    for (int i = 0; i < MANY; i++) {
        snprintf(name, sizeof name, "%c%d-%0*d", "!-.aZ\xc3"[i % 6], i, i % 200 + 1, i);
        make_file(many, name, (size_t) i % 3);
    }
    make_file(deep, "large", LARGE);
    make_file(deep, "block", 4096);
    make_file(deep, "tool", 5000);
    assert_int_equal(linkat(deep, "large", root, "same", 0), 0);
    assert_int_equal(symlinkat("many/deep/large", root, "link"), 0);
    assert_int_equal(mknodat(root, "null", S_IFCHR | 0666, makedev(1, 3)), 0);
    assert_int_equal(mknodat(root, "far", S_IFBLK | 0600, makedev(259, 70000)), 0);
    assert_int_equal(mknodat(root, "pipe", S_IFIFO | 0600, 0), 0);
    auto_fd int tool = openat(deep, "tool", O_RDONLY | O_CLOEXEC);
    assert_int_equal(fchown(tool, 70000, 12), 0);
    assert_int_equal(fchmod(tool, 04755), 0);
    static const unsigned char ping[] = {1, 0, 0, 2, 0, 32, 0, 0, 0, 0,
                                         0, 0, 0, 0, 0, 0,  0, 0, 0, 0};
    assert_int_equal(fsetxattr(tool, "security.capability", ping, sizeof ping, 0), 0);
    if (fsetxattr(tool, "user.odd", "abc", 3, 0) < 0) assert_int_equal(errno, ENOTSUP);
}

/* One of its own, so that nothing stays mounted. NULL: the kernel does not do it. */
static int mount_disk(const char *disk, const char *at) {
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    return sys_mount(disk, at, "erofs", MS_RDONLY, NULL);
}

static void same_inode(int a, int b, const char *name) {
    struct stat x, y;
    assert_int_equal(fstatat(a, name, &x, AT_SYMLINK_NOFOLLOW), 0);
    if (fstatat(b, name, &y, AT_SYMLINK_NOFOLLOW) < 0) fail_msg("%s is not there", name);
    assert_int_equal(x.st_mode, y.st_mode);
    assert_int_equal(x.st_uid, y.st_uid);
    assert_int_equal(x.st_gid, y.st_gid);
    assert_int_equal(x.st_rdev, y.st_rdev);
    assert_int_equal(x.st_nlink, y.st_nlink);
    struct statx root;
    assert_int_equal(statx(b, name, AT_SYMLINK_NOFOLLOW, 0, &root), 0);
    if (root.stx_attributes & STATX_ATTR_MOUNT_ROOT) x.st_mtim = (struct timespec){0};
    assert_int_equal(x.st_mtim.tv_sec, y.st_mtim.tv_sec);
    assert_int_equal(x.st_mtim.tv_nsec, y.st_mtim.tv_nsec);
    if (!S_ISDIR(x.st_mode)) assert_int_equal(x.st_size, y.st_size);
}

static void same_attribute(int a, int b, const char *name) {
    char x[64], y[64];
    ssize_t n = fgetxattr(a, name, x, sizeof x);
    assert_int_equal(fgetxattr(b, name, y, sizeof y), n);
    if (n > 0) assert_memory_equal(x, y, (size_t) n);
}

static void same_file(int a, int b, const char *name) {
    auto_free char *x = NULL, *y = NULL;
    size_t n, m;
    assert_int_equal(fd_read_file(a, name, LARGE, &x, &n), 0);
    assert_int_equal(fd_read_file(b, name, LARGE, &y, &m), 0);
    assert_int_equal(n, m);
    assert_memory_equal(x, y, n);
    auto_fd int p = openat(a, name, O_RDONLY | O_CLOEXEC);
    auto_fd int q = openat(b, name, O_RDONLY | O_CLOEXEC);
    same_attribute(p, q, "security.capability");
    same_attribute(p, q, "user.odd");
}

static size_t same_folder(int a, int b) {
    size_t n = 0, found = 0;
    DIR *d = fd_entries(a);
    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d)) != NULL; n++) {
        same_inode(a, b, e->d_name);
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        if (e->d_type == DT_REG) same_file(a, b, e->d_name);
        if (e->d_type != DT_DIR) continue;
        auto_fd int x = openat(a, e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        auto_fd int y = openat(b, e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        n += same_folder(x, y);
    }
    closedir(d);
    d = fd_entries(b);
    while (readdir(d)) found++;
    closedir(d);
    assert_true(found >= 2 && found <= n);
    return n;
}

static void test_kernel_reads_what_was_there(void **) {
    if (geteuid() != 0) skip();
    assert_non_null(mkdtemp(dir));
    auto_fd int top = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int root = make_folder(top, "root");
    auto_fd int disk = openat(top, "disk", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    fill(root);
    struct image_budget budget;
    struct err err = {0};
    image__budget_init(&budget, &image__limits_default, top);
    if (image__write_erofs(root, disk, &budget, &err) < 0) fail_msg("%s", err.text);
    char path[64], at[64];
    snprintf(path, sizeof path, "%s/disk", dir);
    snprintf(at, sizeof at, "%s/at", dir);
    assert_int_equal(mkdirat(top, "at", 0755), 0);
    int r = mount_disk(path, at);
    if (r == 0) {
        auto_fd int seen = open(at, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_true(same_folder(root, seen) > MANY);
    }
    if (r == 0) assert_int_equal(sys_umount2(at, 0), 0);
    assert_int_equal(fd_remove_tree(AT_FDCWD, dir), 0);
    if (r == 0) return;
    print_message("this kernel mounts no EROFS out of a file: %s\n", err_text(r));
    skip();
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_kernel_reads_what_was_there)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
