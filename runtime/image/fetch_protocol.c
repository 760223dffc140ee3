// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/fetch_protocol.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"

union control {
    struct cmsghdr align;
    char space[CMSG_SPACE(sizeof(int))];
};

int fetch_send(int control, const void *m, size_t n, int fd) {
    union {
        const void *in;
        void *out;
    } base = {.in = m}; /* iovec has no const */
    struct iovec iov = {base.out, n};
    struct msghdr h = {.msg_iov = &iov, .msg_iovlen = 1};
    union control c = {0};
    if (fd >= 0) {
        h.msg_control = &c;
        h.msg_controllen = sizeof c;
        *CMSG_FIRSTHDR(&h) = (struct cmsghdr){
            .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof fd)};
        memcpy(CMSG_DATA(CMSG_FIRSTHDR(&h)), &fd, sizeof fd);
    }
    while (sendmsg(control, &h, MSG_NOSIGNAL) < 0)
        if (errno != EINTR) return -errno;
    return 0;
}

int fetch_receive(int control, void *m, size_t n, int *ret_fd) {
    struct iovec iov = {m, n};
    union control c = {0};
    struct msghdr h = {
        .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &c, .msg_controllen = sizeof c};
    ssize_t got;
    *ret_fd = -1;
    while ((got = recvmsg(control, &h, MSG_CMSG_CLOEXEC)) < 0)
        if (errno != EINTR) return errno == ECONNRESET ? 0 : -errno;
    struct cmsghdr *head = CMSG_FIRSTHDR(&h);
    if (head && head->cmsg_level == SOL_SOCKET && head->cmsg_type == SCM_RIGHTS &&
        head->cmsg_len == CMSG_LEN(sizeof(int)))
        memcpy(ret_fd, CMSG_DATA(head), sizeof(int));
    if (got == 0 || ((size_t) got == n && !(h.msg_flags & (MSG_TRUNC | MSG_CTRUNC))))
        return (int) got;
    fd_close(ret_fd);
    return -EPROTO;
}
