// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <linux/magic.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "os.h"
#include "program.h"
#include "proto/base/fd.h"
#include "sys.h"

static int or_errno(int r) {
    return r < 0 ? -errno : r;
}

int os_reopen(int fd, int flags) {
    char path[32];
    snprintf(path, sizeof path, OS_FD_PATH, fd);
    return or_errno(open(path, flags | O_NOCTTY | O_CLOEXEC, 0));
}

bool os_is_pseudo_fs(int fd) {
    struct statfs fs;
    return fstatfs(fd, &fs) < 0 || fs.f_type == PROC_SUPER_MAGIC || fs.f_type == SYSFS_MAGIC ||
           fs.f_type == CGROUP_SUPER_MAGIC || fs.f_type == CGROUP2_SUPER_MAGIC ||
           fs.f_type == DEVPTS_SUPER_MAGIC;
}

/* A file system without blocks, such as /dev/mqueue, also uses memory. */
bool os_is_memory_fs(int fd) {
    struct statfs fs;
    return fstatfs(fd, &fs) < 0 || fs.f_type == TMPFS_MAGIC || fs.f_blocks == 0;
}

int os_open_dir_no_symlinks(const char *path) {
    return sys_openat2(AT_FDCWD, path, O_PATH | O_DIRECTORY, 0, RESOLVE_NO_SYMLINKS);
}

int os_open_temporary(const char *dir) {
    return or_errno(open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
}

int os_random(void *buf, size_t n) {
    ssize_t got = getrandom(buf, n, 0);
    return got < 0 ? -errno : (size_t) got == n ? 0 : -EIO;
}

uint64_t os_random_nonblocking(void) {
    uint64_t n;
    return getrandom(&n, sizeof n, GRND_NONBLOCK) == sizeof n ? n : 0;
}

int os_event_open(void) {
    return or_errno(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
}

void os_event_set(int event) {
    int saved = errno;
    (void) eventfd_write(event, 1); /* fails only when the counter reaches 2^64 */
    errno = saved;
}

bool os_event_clear(int event) {
    eventfd_t count;
    return eventfd_read(event, &count) == 0;
}

int os_open_readiness_poller(int fd, bool write) {
    struct epoll_event e = {.events = write ? EPOLLOUT : EPOLLIN};
    auto_fd int epoll = epoll_create1(EPOLL_CLOEXEC);
    if (epoll < 0 || epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e) < 0) return -errno;
    return steal_fd(&epoll);
}

bool os_peer_closed(int socket) {
    struct pollfd p = {.fd = socket, .events = POLLRDHUP};
    return poll(&p, 1, 0) > 0;
}

void os_terminate_with_parent(void) {
    (void) prctl(PR_SET_PDEATHSIG, SIGTERM); /* cannot fail for a valid signal */
}

int program_self(char ret[static PROGRAM_PATH_MAX], struct err *err) {
    ssize_t n = readlink("/proc/self/exe", ret, PROGRAM_PATH_MAX - 1);
    if (n <= 0) return err_set(err, -errno, "cannot find the path of this executable");
    ret[n] = 0;
    return 0;
}
