// SPDX-License-Identifier: Apache-2.0
#include "fd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mem.h"
#include "port.h"
#include "vec.h"

enum { REMOVE_OPEN_LEVELS = 512 };

void fd_close(int *fd) {
    int e = errno;
    if (*fd >= 0) (void) close(*fd); /* nothing to be done about a failure: the fd is gone */
    *fd = -1;
    errno = e;
}

void fd_fill_standard(void) {
    for (int fd = 0; fd <= 2; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) != fd) abort(); /* not CLOEXEC */
}

int fd_write_all(int fd, const void *buf, size_t n) {
    const char *p = buf;
    while (n) {
        ssize_t w = write(fd, p, n);
        if (w < 0 && errno == EINTR) continue;
        if (w < 0) return -errno;
        p += w;
        n -= (size_t) w;
    }
    return 0;
}

int fd_pwrite_all(int fd, const void *buf, size_t n, uint64_t offset) {
    for (size_t done = 0; done < n;) {
        ssize_t w = pwrite(fd, (const char *) buf + done, n - done, (off_t) (offset + done));
        if (w < 0 && errno == EINTR) continue;
        if (w <= 0) return w < 0 ? -errno : -EIO;
        done += (size_t) w;
    }
    return 0;
}

ssize_t fd_read_full(int fd, void *buf, size_t n) {
    size_t have = 0;
    while (have < n) {
        ssize_t r = read(fd, (char *) buf + have, n - have);
        if (r < 0 && errno == EINTR) continue;
        if (r < 0) return -errno;
        if (r == 0) break;
        have += (size_t) r;
    }
    return (ssize_t) have;
}

int fd_read_all(int fd, size_t max, char **ret_data, size_t *ret_len) {
    size_t cap = 4096, len = 0;
    auto_free char *buf = mem_alloc(cap);
    if (!buf) return -ENOMEM;
    for (;;) {
        ssize_t r = fd_read_full(fd, buf + len, cap - len - 1);
        if (r < 0) return (int) r;
        len += (size_t) r;
        if (len > max) return -EFBIG;
        if (len < cap - 1) break;
        if (array_grow(&buf, &cap, 2 * cap) < 0) return -ENOMEM;
    }
    buf[len] = 0;
    *ret_data = steal_ptr(&buf);
    if (ret_len) *ret_len = len;
    return 0;
}

int fd_read_file(int dirfd, const char *path, size_t max, char **ret_data, size_t *ret_len) {
    auto_fd int fd = openat(dirfd, path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    /* Standard input cannot be reopened if it is a socket (Node.js) or another user's pipe (sudo -u). */
    if (fd < 0 && (errno == ENXIO || errno == EACCES) && strcmp(path, "/dev/stdin") == 0)
        fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    return fd < 0 ? -errno : fd_read_all(fd, max, ret_data, ret_len);
}

int fd_each_line(const char *path, void (*each)(char *line, void *ctx), void *ctx) {
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0) return -errno;
    char block[4096], line[FD_LINE_MAX + 1];
    size_t len = 0;
    for (ssize_t n; (n = fd_read_full(fd, block, sizeof block)) != 0;) {
        if (n < 0) return (int) n;
        for (ssize_t i = 0; i < n; i++) {
            if (block[i] != '\n') {
                if (len < FD_LINE_MAX) line[len++] = block[i];
                continue;
            }
            line[len] = 0;
            each(line, ctx);
            len = 0;
        }
    }
    line[len] = 0;
    if (len) each(line, ctx);
    return 0;
}

int fd_write_file(int dirfd, const char *path, const char *text) {
    auto_fd int fd = openat(dirfd, path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) return -errno;
    if (write(fd, text, strlen(text)) < 0) return -errno;
    return 0;
}

static int open_parent(int dirfd, const char *path) {
    const char *slash = strrchr(path, '/');
    auto_free char *parent =
        slash ? mem_strndup(path, (size_t) (slash - path) + 1) : mem_strdup(".");
    if (!parent) return -ENOMEM;
    int fd = openat(dirfd, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* A file of our own: what an earlier try has left may be held open by somebody else, where others may write. */
static int open_new(int dirfd, const char *path, mode_t mode) {
    for (int i = 0;; i++) {
        int fd = openat(dirfd, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        if (fd >= 0 || errno != EEXIST || i) return fd < 0 ? -errno : fd;
        (void) unlinkat(dirfd, path, 0);
    }
}

int fd_replace_file(int dirfd, const char *path, const void *data, size_t n, mode_t mode) {
    auto_free char *tmp = mem_printf("%s.new", path);
    if (!tmp) return -ENOMEM;
    auto_fd int parent = open_parent(dirfd, path);
    if (parent < 0) return parent;
    auto_fd int fd = open_new(dirfd, tmp, mode);
    if (fd < 0) return fd;
    int r = fd_write_all(fd, data, n);
    if (r == 0 && fsync(fd) < 0) r = -errno;
    if (r == 0 && renameat(dirfd, tmp, dirfd, path) < 0) r = -errno;
    if (r < 0) {
        (void) unlinkat(dirfd, tmp, 0); /* best effort: the next replace does it, too */
        return r;
    }
    return fsync(parent) < 0 ? -EIO : 0; /* behind the rename */
}

int fd_mkdirs(int dirfd, const char *path, mode_t mode) {
    auto_free char *copy = mem_strdup(path);
    if (!copy) return -ENOMEM;
    for (char *p = copy + (*copy == '/');; p++) {
        if (*p && *p != '/') continue;
        char end = *p;
        *p = 0;
        if (*copy && mkdirat(dirfd, copy, mode) < 0 && errno != EEXIST) return -errno;
        if (!end) return 0;
        *p = '/';
    }
}

/* What lies deeper is moved up, to where the next round finds it: a container makes folders of any
 * depth, and each level costs descriptors and stack. */
struct removal {
    int top;
    unsigned moved;
};

static int move_up(struct removal *t, int dirfd, const char *name) {
    char to[32];
    for (;; t->moved++) {
        snprintf(to, sizeof to, ".deep-%u", t->moved);
        int r = port_rename_no_replace(dirfd, name, t->top, to);
        if (r == 0) break;
        if (r != -EEXIST) return r;
    }
    t->moved++;
    return 0;
}

static int remove_children(struct removal *t, int fd, dev_t dev, int depth);

static int remove_entry(struct removal *t, int dirfd, const char *name, dev_t dev, int depth) {
    if (unlinkat(dirfd, name, 0) == 0 || errno == ENOENT) return 0;
    if (errno != EISDIR && errno != EPERM) return -errno;
    auto_fd int fd = openat(dirfd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return errno == ENOENT ? 0 : -errno;
    struct stat st;
    if (fstat(fd, &st) < 0) return -errno;
    if (dev && st.st_dev != dev) return -EXDEV;
    if (depth >= REMOVE_OPEN_LEVELS) return move_up(t, dirfd, name);
    struct removal top = {.top = fd};
    if (!t) t = &top;
    int r;
    do {
        top.moved = 0;
        r = remove_children(t, fd, st.st_dev, depth + 1);
    } while (r == 0 && top.moved);
    if (r < 0) return r;
    return unlinkat(dirfd, name, AT_REMOVEDIR) < 0 && errno != ENOENT ? -errno : 0;
}

DIR *fd_entries(int dirfd) {
    int fd = openat(dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    if (d || fd < 0) return d;
    int e = errno;
    fd_close(&fd);
    errno = e;
    return NULL;
}

struct dirent *fd_next_entry(DIR *d) {
    for (struct dirent *e; d && (errno = 0, e = readdir(d));)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) return e;
    return NULL;
}

bool fd_is_empty_dir(int dirfd) {
    auto_dir DIR *d = fd_entries(dirfd);
    return !fd_next_entry(d) && errno == 0;
}

static int remove_children(struct removal *t, int fd, dev_t dev, int depth) {
    auto_dir DIR *d = fd_entries(fd);
    for (const struct dirent *e; (e = fd_next_entry(d));) {
        int r = remove_entry(t, fd, e->d_name, dev, depth);
        if (r < 0) return r;
    }
    return -errno;
}

int fd_remove_tree(int dirfd, const char *path) {
    return remove_entry(NULL, dirfd, path, 0, 0);
}

int fd_lock_file(const char *path, int *ret_fd, struct err *err) {
    struct flock l = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    auto_fd int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) return err_set(err, -errno, "cannot open %s", path);
    if (fcntl(fd, F_SETLK, &l) == 0) {
        *ret_fd = steal_fd(&fd);
        return 0;
    }
    if (errno != EAGAIN && errno != EACCES) return err_set(err, -errno, "cannot lock %s", path);
    bool held = fcntl(fd, F_GETLK, &l) == 0 && l.l_type != F_UNLCK;
    return err_say(err, -EAGAIN, "%s is held by process %d", path, held ? (int) l.l_pid : 0);
}

pid_t fd_lock_holder(const char *path) {
    auto_fd int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return 0;
    struct flock l = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(fd, F_GETLK, &l) < 0 || l.l_type == F_UNLCK) return 0;
    return l.l_pid;
}
