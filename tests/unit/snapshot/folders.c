// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/snapshot/folders.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/snapshot/digest.h"

static uint64_t state = 1;

void folders_seed(uint64_t seed) {
    state = seed * 0x9e3779b97f4a7c15 | 1;
}

uint64_t folders_chance(uint64_t below) {
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return (state >> 8) % below;
}

static void write_to(int fd, uint64_t at, size_t len) {
    auto_free uint64_t *data = mem_zalloc(len + 8);
    for (size_t i = 0; i <= len / 8; i += 64) data[i] = folders_chance(UINT64_MAX) | 1;
    ensure(pwrite(fd, data, len, (off_t) at) == (ssize_t) len);
}

void folders_write(const char *path, uint64_t at, size_t len) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    write_to(fd, at, len);
}

/* Few names, so that they meet. */
static const char *some_path(const char *top, char buf[static 128]) {
    struct stat st;
    int len = snprintf(buf, 128, "%s", top);
    do len += snprintf(buf + len, 8, "/%c", (char) ('a' + folders_chance(5)));
    while (len < 40 && lstat(buf, &st) == 0 && S_ISDIR(st.st_mode) && folders_chance(6));
    return buf;
}

static uint64_t some_size(void) {
    static const uint64_t near[] = {0, 100, 65536, 131072, 300000, 1200000};
    return near[folders_chance(array_len(near))] + folders_chance(3) * folders_chance(3000);
}

static void change_bytes(const char *path) {
    struct stat st;
    if (lstat(path, &st) == 0 && !S_ISREG(st.st_mode)) return;
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    ensure(fstat(fd, &st) == 0);
    switch (folders_chance(6)) {
    case 0:
        ensure(ftruncate(fd, (off_t) some_size()) == 0);
        break;
    case 1:
        ensure(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) some_size(),
                         (off_t) some_size() + 1) == 0);
        break;
    case 2: /* and covers its tracks */
        write_to(fd, 0, st.st_size > 8 ? 8 : 0);
        ensure(futimens(fd, (struct timespec[]){st.st_atim, st.st_mtim}) == 0);
        break;
    default:
        write_to(fd, some_size(), some_size() % 200000);
    }
}

/* Much of it fails, as the path is not what it takes, or we are not root. */
static int change_once(const char *top) {
    char a[128], b[128];
    struct stat st;
    const char *path = some_path(top, a);
    switch (folders_chance(20)) {
    case 0:
    case 1:
    case 2:
        return mkdir(path, 0755);
    case 3:
        return folders_chance(2) ? fd_remove_tree(AT_FDCWD, path) : unlink(path);
    case 4:
        return rename(path, some_path(top, b));
    case 5:
        return renameat2(AT_FDCWD, path, AT_FDCWD, some_path(top, b), RENAME_EXCHANGE);
    case 6:
    case 7:
        return link(path, some_path(top, b));
    case 8:
        return symlink(folders_chance(2) ? "../nowhere" : "/nowhere", path);
    case 9:
        return folders_chance(2) ? mkfifo(path, 0600) : mknod(path, S_IFCHR, makedev(0, 0));
    case 10:
        return lchown(path, (uid_t) folders_chance(3), (gid_t) folders_chance(3));
    case 11:
        if (lstat(path, &st) < 0 || S_ISLNK(st.st_mode)) return -1;
        return chmod(path, 0700 | (mode_t) folders_chance(010000));
    case 12:
        return lsetxattr(path, "user.colour", "green", folders_chance(6), 0);
    case 13:
        return lsetxattr(path, "trusted.overlay.opaque", "y", 1, 0);
    case 14:
        return lremovexattr(path, "user.colour");
    default:
        change_bytes(path);
        return 0;
    }
}

void folders_change(const char *top, unsigned times) {
    while (times--) change_once(top);
}

static void describe_xattrs(const char *path, struct buf *out) {
    static const char *const names[] = {"user.colour", "trusted.overlay.opaque",
                                        "system.posix_acl_access", "system.posix_acl_default"};
    char value[256];
    for (size_t i = 0; i < array_len(names); i++) {
        ssize_t n = lgetxattr(path, names[i], value, sizeof value);
        if (n >= 0) buf_printf(out, " %s=%lx", names[i], str_hash(value, (size_t) n));
    }
}

static void describe_bytes(const char *path, struct buf *out) {
    auto_free char *data = NULL;
    size_t len;
    struct snapstore_id id;
    char hex[SNAPSTORE_HEX_MAX];
    ensure(fd_read_file(AT_FDCWD, path, 1 << 30, &data, &len) == 0);
    ensure(snapstore__digest(data, len, &id) == 0);
    buf_printf(out, " %zu bytes %.16s", len, snapstore_id_hex(&id, hex));
}

static void describe(const char *path, size_t skip, struct map *inodes, struct buf *out) {
    struct stat st;
    char text[64] = "";
    struct dirent **names;
    ensure(lstat(path, &st) == 0);
    snprintf(text, sizeof text, "%lu", st.st_ino);
    if (!map_get(inodes, text)) ensure(!map_set(inodes, text, (void *) (map_len(inodes) + 1)));
    buf_printf(out, "\n%s #%zu %o %u:%u %ld.%ld %lx", path + skip, (size_t) map_get(inodes, text),
               st.st_mode, st.st_uid, st.st_gid, st.st_mtim.tv_sec, st.st_mtim.tv_nsec, st.st_rdev);
    describe_xattrs(path, out);
    if (S_ISREG(st.st_mode)) describe_bytes(path, out);
    if (S_ISLNK(st.st_mode)) buf_add(out, text, (size_t) readlink(path, text, sizeof text));
    int n = S_ISDIR(st.st_mode) ? scandir(path, &names, NULL, alphasort) : -1;
    for (int i = 0; i < n; i++) {
        auto_free char *below = mem_printf("%s/%s", path, names[i]->d_name);
        if (!str_eq(names[i]->d_name, ".") && !str_eq(names[i]->d_name, ".."))
            describe(below, skip, inodes, out);
        free(names[i]);
    }
    if (n >= 0) free(names);
}

char *folders_describe(const char *top) {
    struct buf out;
    struct map inodes = {0};
    buf_init(&out, 1 << 24);
    describe(top, strlen(top), &inodes, &out);
    map_fini(&inodes);
    return buf_take(&out);
}
