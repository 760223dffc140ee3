// SPDX-License-Identifier: Apache-2.0
#include "fd_pass.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"

union control {
    struct cmsghdr head;
    char space[CMSG_SPACE(sizeof(int) * FD_PASS_MAX)];
};

ssize_t fd_send(int socket, const void *data, size_t len, const int *fds, size_t n_fds, int flags) {
    struct iovec iov = {(void *) (uintptr_t) data, len}; /* iovec has no const */
    struct msghdr m = {.msg_iov = &iov, .msg_iovlen = 1};
    union control control;
    ssize_t n;
    if (n_fds > FD_PASS_MAX) return -EINVAL;
    if (n_fds) {
        m.msg_controllen = CMSG_SPACE(sizeof(int) * n_fds);
        m.msg_control = memset(&control, 0, m.msg_controllen);
        control.head.cmsg_level = SOL_SOCKET;
        control.head.cmsg_type = SCM_RIGHTS;
        control.head.cmsg_len = CMSG_LEN(sizeof(int) * n_fds);
        memcpy(CMSG_DATA(&control.head), fds, sizeof(int) * n_fds);
    }
    while ((n = sendmsg(socket, &m, flags | MSG_NOSIGNAL)) < 0)
        if (errno != EINTR) return -errno;
    return n;
}

ssize_t fd_recv(int socket, void *data, size_t cap, int *fds, size_t *n_fds, int flags) {
    struct iovec iov = {data, cap};
    union control control;
    /* Not CMSG_SPACE, whose padding could admit one descriptor more than FDS holds. */
    struct msghdr m = {.msg_iov = &iov,
                       .msg_iovlen = 1,
                       .msg_control = &control,
                       .msg_controllen = CMSG_LEN(sizeof(int) * *n_fds)};
    ssize_t n;
    ensure(*n_fds <= FD_PASS_MAX);
    *n_fds = 0;
    while ((n = recvmsg(socket, &m, flags | MSG_CMSG_CLOEXEC)) < 0)
        if (errno != EINTR) return -errno;
    for (struct cmsghdr *c = CMSG_FIRSTHDR(&m); c; c = CMSG_NXTHDR(&m, c)) {
        if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS) continue;
        size_t count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
        memcpy(fds + *n_fds, CMSG_DATA(c), count * sizeof(int));
        *n_fds += count;
    }
    if (!(m.msg_flags & (MSG_TRUNC | MSG_CTRUNC))) return n;
    while (*n_fds) fd_close(&fds[--*n_fds]);
    return -EMSGSIZE;
}
