// SPDX-License-Identifier: Apache-2.0
#include "atomic_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli.h"
#include "cli/compose/owner.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* Another user could plant a FIFO, or a symlink to one, to read the output, even after the lstat,
 * so the opened file is checked too. A trusted symlink such as /dev/stdout may lead to any user's
 * pipe. */
static int open_special_file(const char *path, struct err *err) {
    struct stat st;
    if (lstat(path, &st) < 0) return err_set(err, -errno, "cannot write %s", path);
    if (!owner_is_trusted(st.st_uid))
        return err_say(err, -EEXIST, "%s is not a regular file, and belongs to another user", path);
    bool link = S_ISLNK(st.st_mode);
    auto_fd int fd = open(path, O_WRONLY | O_CLOEXEC | (link ? 0 : O_NOFOLLOW));
    if (fd < 0 || fstat(fd, &st) < 0) return err_set(err, -errno, "cannot write %s", path);
    if (S_ISREG(st.st_mode) || (!link && !owner_is_trusted(st.st_uid)))
        return err_say(err, -EEXIST, "%s was replaced while it was opened", path);
    return steal_fd(&fd);
}

/* Always creates a new file: in a shared directory, another user may hold the old one open. */
static int create_temporary_file(const char *part, mode_t mode, struct err *err) {
    (void) unlink(part);
    int fd = open(part, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, mode);
    return fd < 0 ? err_set(err, -errno, "cannot write %s", part) : fd;
}

static bool is_same_inode(const struct stat *a, const struct stat *b) {
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Detects a symlink such as /dev/stdout, which must not be replaced when stdout is a regular
 * file. */
static bool is_symlink_to_stdout(const char *path) {
    struct stat st, out;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && fstat(STDOUT_FILENO, &out) == 0 &&
           is_same_inode(&st, &out) && lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
}

int atomic_file_open(struct atomic_file *f, const char *path, mode_t mode, struct err *err) {
    struct stat st;
    if (is_symlink_to_stdout(path)) {
        *f = (struct atomic_file){.path = path, .fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3)};
        return f->fd < 0 ? err_set(err, -errno, "cannot write %s", path) : 0;
    }
    bool itself = stat(path, &st) == 0 && !S_ISREG(st.st_mode);
    *f = (struct atomic_file){.path = path};
    if (!itself) f->part = need(mem_printf("%s.part", path));
    f->fd = itself ? open_special_file(path, err) : create_temporary_file(f->part, mode, err);
    if (f->fd >= 0) return 0;
    int r = f->fd;
    f->fd = -1;
    mem_free(f->part);
    f->part = NULL;
    return r;
}

int atomic_file_open_in_place(struct atomic_file *f, const char *path, struct err *err) {
    struct stat was, st;
    if (lstat(path, &was) < 0) return atomic_file_open(f, path, 0666, err);
    bool link = S_ISLNK(was.st_mode), file = S_ISREG(was.st_mode);
    /* Another user may have created the hard link. */
    if (!owner_is_trusted(was.st_uid) || !(link || (file && was.st_nlink == 1)))
        return atomic_file_open(f, path, file ? was.st_mode & 0666 : 0666, err);
    auto_fd int fd = open(path, O_WRONLY | O_CLOEXEC | (link ? O_CREAT : O_NOFOLLOW), 0666);
    if (fd < 0 || lstat(path, &st) < 0 || (file && fstat(fd, &st) < 0))
        return err_set(err, -errno, "cannot write %s", path);
    if (!is_same_inode(&was, &st) || st.st_uid != was.st_uid)
        return err_say(err, -EEXIST, "%s was replaced while it was opened", path);
    *f = (struct atomic_file){.path = path, .fd = steal_fd(&fd), .over = true};
    return 0;
}

/* Truncates only at the end, so that a command that fails before writing leaves the file intact. */
static int truncate_to_written(const struct atomic_file *f, int r, struct err *err) {
    off_t end = lseek(f->fd, 0, SEEK_CUR);
    if (end < 0 || (end == 0 && r < 0)) return r;
    bool done = ftruncate(f->fd, end) == 0 || errno == EINVAL; /* a device */
    return done || r < 0 ? r : err_set(err, -errno, "cannot write %s", f->path);
}

int atomic_file_end(struct atomic_file *f, int r, struct err *err) {
    if (f->over) r = truncate_to_written(f, r, err);
    if (r == 0 && f->part && fsync(f->fd) < 0) r = err_set(err, -errno, "cannot write %s", f->part);
    fd_close(&f->fd);
    if (r == 0 && f->part && rename(f->part, f->path) < 0)
        r = err_set(err, -errno, "cannot rename %s", f->part);
    if (r < 0 && f->part) (void) unlink(f->part);
    mem_free(f->part);
    f->part = NULL;
    return r;
}
