// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/restore_attrs.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/mem.h"

/* Removes the attributes of the previous tree, and inherited ACLs. */
static int clear_xattrs(const char *path) {
    ssize_t len = llistxattr(path, NULL, 0);
    if (len <= 0) return len < 0 && errno != EOPNOTSUPP ? -errno : 0;
    auto_free char *names = mem_alloc((size_t) len);
    if (!names) return -ENOMEM;
    len = llistxattr(path, names, (size_t) len);
    for (ssize_t at = 0; at < len; at += (ssize_t) strlen(names + at) + 1)
        if (listing_keeps_xattr(names + at) && lremovexattr(path, names + at) < 0) return -errno;
    return len < 0 ? -errno : 0;
}

/* chown comes first, because it clears setuid bits and file capabilities. */
int restore_attrs(int dir, const struct listing_entry *e) {
    const struct listing_head *h = e->head;
    const struct timespec mtime = {.tv_sec = h->mtime_s, .tv_nsec = h->mtime_ns};
    const struct timespec times[2] = {mtime, mtime};
    char path[NAME_MAX + 40];
    struct listing_xattr x;
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir, e->name);
    int r = clear_xattrs(path);
    if (r < 0) return r;
    if (fchownat(dir, e->name, h->uid, h->gid, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    for (size_t at = 0; listing_next_xattr(h, &at, &x);)
        if (lsetxattr(path, x.name, x.value, x.len, 0) < 0) return -errno;
    if (!S_ISLNK(h->mode) && fchmodat(dir, e->name, h->mode & 07777, 0) < 0) return -errno;
    return utimensat(dir, e->name, times, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

static int copy_kept_xattrs(int from, int to) {
    auto_free char *names = mem_alloc(XATTR_LIST_MAX + XATTR_SIZE_MAX);
    if (!names) return -ENOMEM;
    char *value = names + XATTR_LIST_MAX;
    ssize_t len = flistxattr(from, names, XATTR_LIST_MAX);
    for (ssize_t at = 0; at < len; at += (ssize_t) strlen(names + at) + 1) {
        if (!listing_keeps_xattr(names + at)) continue;
        ssize_t n = fgetxattr(from, names + at, value, XATTR_SIZE_MAX);
        if (n < 0 || fsetxattr(to, names + at, value, (size_t) n, 0) < 0) return -errno;
    }
    return len < 0 && errno != EOPNOTSUPP ? -errno : 0;
}

int restore_attrs_copy_from_fd(int from, int to) {
    char path[40];
    struct stat st;
    snprintf(path, sizeof path, "/proc/self/fd/%d/.", to);
    if (fstat(from, &st) < 0 || fchown(to, st.st_uid, st.st_gid) < 0) return -errno;
    int r = clear_xattrs(path);
    if (r == 0) r = copy_kept_xattrs(from, to);
    return r == 0 && fchmod(to, st.st_mode & 07777) < 0 ? -errno : r;
}
