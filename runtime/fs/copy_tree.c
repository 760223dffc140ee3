// SPDX-License-Identifier: Apache-2.0
#include "copy_tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/linux/reopen.h"

enum { NAMES_BYTES = 16384, VALUE_BYTES = 65536, DEPTH_MAX = 128 };

static int copy_xattrs(int from, int to) {
    auto_free char *names = mem_alloc(NAMES_BYTES);
    auto_free char *value = mem_alloc(VALUE_BYTES);
    if (!names || !value) return -ENOMEM;
    ssize_t n = flistxattr(from, names, NAMES_BYTES);
    if (n < 0) return errno == ENOTSUP ? 0 : -errno;
    for (const char *p = names; p < names + n; p += strlen(p) + 1) {
        if (strncmp(p, "trusted.", 8) == 0)
            continue; /* overlay's own, or none of a container's business */
        ssize_t len = fgetxattr(from, p, value, VALUE_BYTES);
        if (len < 0) return -errno;
        if (fsetxattr(to, p, value, (size_t) len, 0) < 0 && errno != ENOTSUP) return -errno;
    }
    return 0;
}

/* Owner before mode: chown clears the set-id bits. */
static int copy_attributes(int from, int to, const struct stat *st) {
    if (fchown(to, st->st_uid, st->st_gid) < 0) return -errno;
    if (fchmod(to, st->st_mode & 07777) < 0) return -errno;
    int r = copy_xattrs(from, to);
    struct timespec times[2] = {st->st_atim, st->st_mtim};
    if (r == 0 && futimens(to, times) < 0) r = -errno;
    return r;
}

static int copy_bytes(int from, int to) {
    for (;;) {
        ssize_t n = copy_file_range(from, NULL, to, NULL, 1 << 30, 0);
        if (n < 0 && (errno == EXDEV || errno == EINVAL || errno == EOPNOTSUPP))
            n = sendfile(to, from, NULL, 1 << 30);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return n < 0 ? -errno : 0;
    }
}

static int copy_file(int from_dir, int to_dir, const char *name) {
    auto_fd int seen = openat(from_dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    if (seen < 0 || fstat(seen, &st) < 0) return -errno;
    if (!S_ISREG(st.st_mode)) return 0; /* swapped meanwhile */
    auto_fd int from = reopen_to_read(seen);
    if (from < 0) return from;
    auto_fd int to =
        openat(to_dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (to < 0) return -errno;
    int r = copy_bytes(from, to);
    return r < 0 ? r : copy_attributes(from, to, &st);
}

static int copy_link(int from_dir, int to_dir, const char *name, const struct stat *st) {
    char target[PATH_MAX];
    ssize_t n = readlinkat(from_dir, name, target, sizeof target - 1);
    if (n < 0) return -errno;
    target[n] = 0;
    if (symlinkat(target, to_dir, name) < 0) return -errno;
    return fchownat(to_dir, name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

static int copy_dir(int from, int to, int depth);

static int copy_entry(int from, int to, const char *name, int depth) {
    struct stat st;
    if (fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    if (S_ISREG(st.st_mode)) return copy_file(from, to, name);
    if (S_ISLNK(st.st_mode)) return copy_link(from, to, name, &st);
    if (!S_ISDIR(st.st_mode)) return 0; /* a device, a socket, a FIFO */
    auto_fd int sub_from = openat(from, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (sub_from < 0) return -errno;
    if (mkdirat(to, name, 0700) < 0) return -errno;
    auto_fd int sub_to = openat(to, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (sub_to < 0) return -errno;
    int r = copy_dir(sub_from, sub_to, depth + 1);
    return r < 0 ? r : copy_attributes(sub_from, sub_to, &st);
}

static int copy_dir(int from, int to, int depth) {
    if (depth > DEPTH_MAX) return -ELOOP;
    DIR *d = fd_entries(from);
    if (!d) return -errno;
    int r = 0;
    struct dirent *e;
    while (r == 0 && (errno = 0, e = readdir(d)) != NULL)
        if (!str_eq(e->d_name, ".") && !str_eq(e->d_name, ".."))
            r = copy_entry(from, to, e->d_name, depth);
    if (r == 0 && errno) r = -errno;
    closedir(d);
    return r;
}

int copy_folder(int root, const char *path, int to, struct err *err) {
    auto_fd int from = sys_open_in_root(root, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (from == -ENOENT || from == -ENOTDIR || from == -ELOOP) return 0;
    if (from < 0) return err_set(err, from, "open %s of the image", path);
    struct stat st;
    if (fstat(from, &st) < 0) return err_set(err, -errno, "stat %s of the image", path);
    int r = copy_dir(from, to, 0);
    if (r < 0) return err_set(err, r, "copy the image's content into a volume");
    r = copy_attributes(from, to, &st);
    return r < 0 ? err_set(err, r, "owner and mode of %s", path) : 0;
}

bool copy_is_empty(const char *folder) {
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    if (!d) {
        fd_close(&fd);
        return false;
    }
    int n = 0;
    while (n <= 2 && readdir(d)) n++;
    closedir(d);
    return n == 2;
}

int copy_into_empty(int root, const char *path, const char *to, struct err *err) {
    auto_fd int data = open(to, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (data < 0) return err_set(err, -errno, "open volume %s", to);
    return root >= 0 && copy_is_empty(to) ? copy_folder(root, path, data, err) : 0;
}
