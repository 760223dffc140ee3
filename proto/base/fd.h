// SPDX-License-Identifier: Apache-2.0
/* File descriptor and file helpers. Thread-safe. New descriptors are CLOEXEC; -1 means closed. */
#ifndef ORLOP_PROTO_BASE_FD_H
#define ORLOP_PROTO_BASE_FD_H

#include <dirent.h>
#include <stdint.h>
#include <sys/types.h>

#include "err.h"

void fd_close(int *fd); /* closes and sets -1; keeps errno; -1 allowed */

static inline void fd__auto_close(int *fd) {
    fd_close(fd);
}
#define auto_fd __attribute__((cleanup(fd__auto_close)))

static inline int steal_fd(int *fd) {
    int v = *fd;
    *fd = -1;
    return v;
}

/* First in main(): of descriptors 0 to 2, those that are closed become /dev/null, so that nothing
 * that is opened later is taken for a standard stream. */
void fd_fill_standard(void);

/* Retries on EINTR and short writes. Returns 0 or a negative errno. */
must_use int fd_write_all(int fd, const void *buf, size_t n);
must_use int fd_pwrite_all(int fd, const void *buf, size_t n, uint64_t offset);

/* N bytes or the end of the file. Returns the count read, or negative errno. */
must_use ssize_t fd_read_full(int fd, void *buf, size_t n);

/* Reads all of PATH below DIRFD and appends a NUL; -EFBIG above MAX bytes. Free *ret_data with mem_free. Works for
 * /proc files too. */
must_use int fd_read_file(int dirfd, const char *path, size_t max, char **ret_data,
                          size_t *ret_len);
/* The same for the rest of FD. */
must_use int fd_read_all(int fd, size_t max, char **ret_data, size_t *ret_len);

/* Calls EACH for every line, without the newline and truncated to FD_LINE_MAX. Meant for files whose size untrusted
 * users control, such as mountinfo. */
enum { FD_LINE_MAX = 8192 };
must_use int fd_each_line(const char *path, void (*each)(char *line, void *ctx), void *ctx);

/* Write an existing control file (cgroup, proc) in one write(2). */
must_use int fd_write_file(int dirfd, const char *path, const char *text);

/* Replaces PATH below DIRFD atomically and durably: temporary file, fsync, rename, directory fsync. On failure the
 * old file is intact, except that after -EIO either version may be present. */
must_use int fd_replace_file(int dirfd, const char *path, const void *data, size_t n, mode_t mode);

/* mkdir -p below DIRFD (AT_FDCWD allowed), every new level with MODE. */
must_use int fd_mkdirs(int dirfd, const char *path, mode_t mode);

/* Lists DIRFD (borrowed) from its first entry. Free with closedir(). Returns NULL and sets errno on failure. */
must_use DIR *fd_entries(int dirfd);
/* The next entry of D other than "." and "..". Returns NULL at the end, with errno 0, or on failure. If D is NULL, errno
 * is unchanged. */
struct dirent *fd_next_entry(DIR *d);
bool fd_is_empty_dir(int dirfd); /* false on failure */

static inline void fd__auto_closedir(DIR **d) {
    if (*d) (void) closedir(*d);
}
#define auto_dir __attribute__((cleanup(fd__auto_closedir)))

/* Delete PATH below DIRFD and all below it, by descriptors, never leaving its file system and never
 * following a symlink. A missing PATH is success. */
must_use int fd_remove_tree(int dirfd, const char *path);

/* Creates PATH if needed and holds its fcntl lock, which children do not inherit, while *ret_fd is open. -EAGAIN:
 * another process holds it, and ERR names it. */
must_use int fd_lock_file(const char *path, int *ret_fd, struct err *err);

/* Returns the PID that holds the fcntl lock on PATH; 0 if unlocked or missing. */
pid_t fd_lock_holder(const char *path);

#endif
