// SPDX-License-Identifier: Apache-2.0
/* The socket passing of docker/builder.h, in a separate file to keep orlop-socket small. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>

#include "cli/gateway/docker/builder.h"
#include "proto/base/fd.h"

union one_fd {
    struct cmsghdr head;
    char bytes[CMSG_SPACE(sizeof(int))];
};

int builder_call(int door) {
    int ends[2];
    union one_fd control = {0};
    struct iovec byte = {.iov_base = (char[]){"b"}, .iov_len = 1};
    const struct msghdr m = {.msg_iov = &byte,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) return -errno;
    auto_fd int ours = ends[0], theirs = ends[1];
    control.head.cmsg_level = SOL_SOCKET;
    control.head.cmsg_type = SCM_RIGHTS;
    control.head.cmsg_len = CMSG_LEN(sizeof theirs);
    memcpy(CMSG_DATA(&control.head), &theirs, sizeof theirs);
    return sendmsg(door, &m, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : steal_fd(&ours);
}

int builder_accept(int door) {
    char data;
    int fd = -EAGAIN;
    union one_fd control = {0};
    struct iovec byte = {.iov_base = &data, .iov_len = 1};
    /* With room for one descriptor alone: the kernel closes any others. */
    struct msghdr m = {.msg_iov = &byte,
                       .msg_iovlen = 1,
                       .msg_control = &control,
                       .msg_controllen = CMSG_LEN(sizeof fd)};
    ssize_t n = recvmsg(door, &m, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (n <= 0) return n < 0 && errno == EAGAIN ? -EAGAIN : -EPIPE;
    if (control.head.cmsg_type == SCM_RIGHTS && control.head.cmsg_len == CMSG_LEN(sizeof fd))
        memcpy(&fd, CMSG_DATA(&control.head), sizeof fd);
    return fd;
}

void builder_clean_up(const struct paths *paths) {
    char all[PATHS_FULL_MAX];
    (void) !fd_remove_tree(AT_FDCWD, paths_state(paths, "contexts", all)); /* it only takes room */
}
