// SPDX-License-Identifier: Apache-2.0
#include "proto/platform/os.h"

#include <mach-o/dyld.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/event.h>

#include "compat.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/host_subnets.h"
#include "proto/base/port.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

static int or_errno(int r) {
    return r < 0 ? -errno : r;
}

/* --- files --- */

int os_reopen(int fd, int flags) {
    char path[PATH_MAX];
    struct stat before, after;
    if (fstat(fd, &before) < 0 || fcntl(fd, F_GETPATH, path) < 0) return -errno;
    auto_fd int again = open(path, flags | O_NOFOLLOW | O_NOCTTY | O_CLOEXEC);
    if (again < 0 || fstat(again, &after) < 0) return -errno;
    return before.st_dev == after.st_dev && before.st_ino == after.st_ino ? steal_fd(&again)
                                                                          : -ESTALE;
}

bool os_is_pseudo_fs(int fd) {
    struct stat file, devfs;
    return fstat(fd, &file) < 0 || stat("/dev", &devfs) < 0 || file.st_dev == devfs.st_dev;
}

bool os_is_memory_fs(int fd) {
    return os_is_pseudo_fs(fd);
}

int os_open_dir_no_symlinks(const char *path) {
    return sys_openat2(AT_FDCWD, path, O_PATH | O_DIRECTORY, 0, RESOLVE_NO_SYMLINKS);
}

int os_open_temporary(const char *dir) {
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/.orlop-XXXXXX", dir) >= PATH_MAX) return -ENAMETOOLONG;
    auto_fd int fd = mkostemp(path, O_CLOEXEC);
    return fd < 0 || unlink(path) < 0 ? -errno : steal_fd(&fd);
}

/* Stricter than Linux: RESOLVE_BENEATH refuses every ".." and symbolic link. */
int sys_openat2(int dirfd, const char *path, uint64_t flags, uint64_t mode, uint64_t resolve) {
    struct stat dir, file;
    bool leaves = *path == '/' || str_eq(path, "..") || str_starts(path, "../") ||
                  str_ends(path, "/..") || strstr(path, "/../");
    if ((resolve & RESOLVE_BENEATH) && leaves) return -EXDEV;
    int how = (int) flags | O_CLOEXEC;
    if (resolve & (RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS))
        how = (how & ~O_NOFOLLOW) | O_NOFOLLOW_ANY;
    auto_fd int fd = openat(dirfd, path, how, (int) mode);
    if (fd < 0 || fstat(fd, &file) < 0 || fstatat(dirfd, ".", &dir, 0) < 0) return -errno;
    return (resolve & RESOLVE_NO_XDEV) && dir.st_dev != file.st_dev ? -EXDEV : steal_fd(&fd);
}

int port_rename_no_replace(int from_dir, const char *from, int to_dir, const char *to) {
    return or_errno(renameatx_np(from_dir, from, to_dir, to, RENAME_EXCL));
}

int port_is_overlay(const char *path) {
    return or_errno(access(path, F_OK));
}

/* --- events: a kqueue is readable while it has a pending event --- */

static int open_kqueue(struct kevent filter) {
    auto_fd int queue = kqueue();
    if (queue < 0 || fcntl(queue, F_SETFD, FD_CLOEXEC) < 0 ||
        kevent(queue, &filter, 1, NULL, 0, NULL) < 0)
        return -errno;
    return steal_fd(&queue);
}

int os_event_open(void) {
    return open_kqueue((struct kevent){.filter = EVFILT_USER, .flags = EV_ADD | EV_CLEAR});
}

void os_event_set(int event) {
    int saved = errno;
    (void) kevent(event, &(struct kevent){.filter = EVFILT_USER, .fflags = NOTE_TRIGGER}, 1, NULL,
                  0, NULL);
    errno = saved;
}

bool os_event_clear(int event) {
    return kevent(event, NULL, 0, &(struct kevent){0}, 1, &(struct timespec){0}) > 0;
}

int os_open_readiness_poller(int fd, bool write) {
    struct stat st;
    if (fstat(fd, &st) < 0) return -errno;
    if (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode) && !isatty(fd)) return -EPERM;
    return open_kqueue((struct kevent){
        .ident = (uintptr_t) fd, .filter = write ? EVFILT_WRITE : EVFILT_READ, .flags = EV_ADD});
}

bool os_peer_closed(int socket) {
    struct pollfd p = {.fd = socket, .events = POLLIN};
    return poll(&p, 1, 0) > 0 && (p.revents & (POLLHUP | POLLERR));
}

/* --- the process --- */

static void *wait_for_parent(void *unused) {
    auto_fd int queue = open_kqueue((struct kevent){.ident = (uintptr_t) getppid(),
                                                    .filter = EVFILT_PROC,
                                                    .flags = EV_ADD,
                                                    .fflags = NOTE_EXIT});
    while (kevent(queue, NULL, 0, &(struct kevent){0}, 1, NULL) < 0 && errno == EINTR) continue;
    (void) kill(getpid(), SIGTERM);
    return unused;
}

void os_terminate_with_parent(void) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, wait_for_parent, NULL) == 0) (void) pthread_detach(thread);
}

int program_self(char ret[static PROGRAM_PATH_MAX], struct err *err) {
    char path[PATH_MAX];
    static_assert(PROGRAM_PATH_MAX >= PATH_MAX, "realpath's buffer");
    if (_NSGetExecutablePath(path, &(uint32_t){sizeof path}) == 0 && realpath(path, ret)) return 0;
    return err_say(err, -ENOENT, "cannot find the path of this executable");
}

int os_random(void *buf, size_t n) {
    arc4random_buf(buf, n);
    return 0;
}

uint64_t os_random_nonblocking(void) {
    return (uint64_t) arc4random() << 32 | arc4random();
}

static uint8_t process_key[16];

static void make_process_key(void) {
    arc4random_buf(process_key, sizeof process_key);
}

const uint8_t *port_process_random_key(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void) pthread_once(&once, make_process_key);
    return process_key;
}

int64_t clock_boot_ms(void) {
    return clock__ns(CLOCK_MONOTONIC) / 1000000; /* it includes sleep on macOS */
}

const char *port_error_text(int code) {
    return code >= 0 && code < sys_nerr ? sys_errlist[code] : NULL;
}

/* --- unsupported: allocator hints, and what only nodes need --- */

#pragma clang diagnostic ignored "-Wunused-parameter"

void port_use_single_malloc_arena(void) {
}

void port_set_malloc_thresholds(int mapped, int trimmed) {
}

int sys_open_in_root(int root, const char *path, uint64_t flags, uint64_t mode) {
    return -ENOTSUP;
}

int host_subnets_scan(struct host_subnets *ret, struct err *err) {
    return err_set(err, -ENOTSUP, "cannot list this host's IP routes");
}
