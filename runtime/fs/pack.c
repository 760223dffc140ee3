// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/linux/reopen.h"
#include "tar.h"
#include "tree.h"

enum { CHUNK = 128 << 10 };

struct packer {
    const struct tree_pack *how;
    struct tar_member m;
    struct buf header;
    size_t left_out;
    struct err *err;
    char chunk[CHUNK];
};

static int say(struct packer *p, int code, const char *what) {
    return err_set(p->err, code, "%s %s", what, p->m.path);
}

static int put_header(struct packer *p, const struct stat *st, char type, uint64_t size) {
    p->m.type = type;
    p->m.mode = st->st_mode & 07777;
    p->m.uid = st->st_uid;
    p->m.gid = st->st_gid;
    p->m.size = size;
    p->m.mtime = st->st_mtim.tv_sec;
    buf_reset(&p->header);
    int r = tar_put(&p->header, &p->m);
    if (r == 0) r = fd_write_all(p->how->out, p->header.data, p->header.len);
    return r < 0 ? say(p, r, "send") : 0;
}

/* SIZE bytes, whatever becomes of the file: that is what its header says. */
static int put_content(struct packer *p, int fd, uint64_t size) {
    uint64_t left = size + tar_padding(size);
    while (left > 0) {
        size_t want = left < CHUNK ? (size_t) left : CHUNK;
        uint64_t real = left > tar_padding(size) ? left - tar_padding(size) : 0;
        ssize_t n = real ? read(fd, p->chunk, real < want ? (size_t) real : want) : 0;
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return say(p, -errno, "read");
        if (n == 0) memset(p->chunk, 0, want); /* it has become shorter, or this is the padding */
        if (n == 0) n = (ssize_t) want;
        int r = fd_write_all(p->how->out, p->chunk, (size_t) n);
        if (r < 0) return say(p, r, "send");
        left -= (uint64_t) n;
    }
    return 0;
}

static int put_file(struct packer *p, int top, const struct stat *st) {
    auto_fd int fd = reopen_to_read(top);
    if (fd < 0) return say(p, fd, "open");
    int r = put_header(p, st, '0', (uint64_t) st->st_size);
    return r < 0 ? r : put_content(p, fd, (uint64_t) st->st_size);
}

static int put_symlink(struct packer *p, int top, const struct stat *st) {
    ssize_t n = readlinkat(top, "", p->m.link, sizeof p->m.link - 1);
    if (n < 0) return say(p, -errno, "read");
    p->m.link[n] = 0;
    int r = put_header(p, st, '2', 0);
    p->m.link[0] = 0;
    return r;
}

/* The kernel's own views have no end, and are nobody's files. */
static bool is_kernels(int fd) {
    static const long magic[] = {PROC_SUPER_MAGIC, SYSFS_MAGIC, CGROUP_SUPER_MAGIC,
                                 CGROUP2_SUPER_MAGIC, DEVPTS_SUPER_MAGIC};
    struct statfs fs;
    if (fstatfs(fd, &fs) < 0) return true;
    for (size_t i = 0; i < array_len(magic); i++)
        if (fs.f_type == magic[i]) return true;
    return false;
}

static int put_one(struct packer *p, int top, size_t len, dev_t mount, unsigned depth);

static int put_entries(struct packer *p, DIR *d, size_t len, dev_t mount, unsigned depth) {
    for (struct dirent *e; (errno = 0, e = readdir(d)) != NULL;) {
        size_t n = strlen(e->d_name);
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        if (len + n + 2 > TAR_PATH_MAX) return err_say(p->err, -ENAMETOOLONG, "a path is too long");
        auto_fd int fd = openat(dirfd(d), e->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 && errno == ENOENT) continue; /* gone meanwhile */
        memcpy(p->m.path + len, e->d_name, n + 1);
        int r = fd < 0 ? say(p, -errno, "open") : put_one(p, fd, len + n, mount, depth);
        p->m.path[len] = 0;
        if (r < 0) return r;
    }
    return errno ? say(p, -errno, "read") : 0;
}

static int put_folder(struct packer *p, int top, const struct stat *st, size_t len, dev_t mount,
                      unsigned depth) {
    if (depth > TREE_DEPTH_MAX)
        return err_say(p->err, -ELOOP, "%s: directories are nested more than %d deep", p->m.path,
                       TREE_DEPTH_MAX);
    p->m.path[len++] = '/';
    p->m.path[len] = 0;
    int r = put_header(p, st, '5', 0);
    if (r < 0 || (st->st_dev != mount && (p->how->one_mount || is_kernels(top)))) return r;
    auto_fd int fd = openat(top, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    if (!d) return say(p, -errno, "open");
    (void) steal_fd(&fd);
    r = put_entries(p, d, len, st->st_dev, depth + 1);
    closedir(d);
    return r;
}

static int put_one(struct packer *p, int top, size_t len, dev_t mount, unsigned depth) {
    struct stat st;
    if (fstat(top, &st) < 0) return say(p, -errno, "stat");
    if (S_ISREG(st.st_mode)) return put_file(p, top, &st);
    if (S_ISLNK(st.st_mode)) return put_symlink(p, top, &st);
    if (S_ISDIR(st.st_mode)) return put_folder(p, top, &st, len, mount, depth);
    p->left_out++;
    return 0;
}

void tree_warn_skipped(size_t n, int fd) {
    if (n)
        (void) dprintf(fd, "orlop: devices, pipes and sockets are not copied: %zu left out\n", n);
}

int tree_pack(const struct tree_pack *how, size_t *ret_left_out, struct err *err) {
    static const char end[2 * TAR_BLOCK];
    struct stat st;
    size_t len = strlen(how->name);
    if (len == 0 || len + 2 > TAR_PATH_MAX)
        return err_say(err, -EINVAL, "the name to copy is empty or too long");
    if (fstat(how->top, &st) < 0) return err_set(err, -errno, "stat %s", how->name);
    if (!S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode) && !S_ISDIR(st.st_mode))
        return err_say(err, -EINVAL, "%s is a device, a pipe or a socket: those are not copied",
                       how->name);
    if (is_kernels(how->top)) /* whose answer depends on who asks */
        return err_say(err, -EINVAL, "%s is on a kernel pseudo file system: read it with `cat`",
                       how->name);
    struct packer *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(err, -ENOMEM, "copy");
    p->how = how;
    p->err = err;
    buf_init(&p->header, 4 * TAR_EXTRA_MAX);
    memcpy(p->m.path, how->name, len + 1);
    int r = put_one(p, how->top, len, st.st_dev, 0);
    if (r == 0) r = fd_write_all(how->out, end, sizeof end);
    *ret_left_out = p->left_out;
    buf_fini(&p->header);
    mem_free(p);
    return r;
}
