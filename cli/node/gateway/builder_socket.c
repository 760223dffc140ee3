// SPDX-License-Identifier: Apache-2.0
/* The socket passing of docker/builder.h, in a separate file to keep orlop-socket small. */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>

#include "cli/node/gateway/docker/builder.h"
#include "proto/base/fd.h"
#include "proto/platform/fd_pass.h"

int builder_connect(int door) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) return -errno;
    auto_fd int ours = ends[0], theirs = ends[1];
    ssize_t n = fd_send(door, "b", 1, &theirs, 1, MSG_DONTWAIT);
    return n < 0 ? (int) n : steal_fd(&ours);
}

int builder_accept(int door) {
    char data;
    int fd = -1;
    size_t n_fds = 1;
    ssize_t n = fd_recv(door, &data, 1, &fd, &n_fds, MSG_DONTWAIT);
    if (n > 0) return n_fds ? fd : -EAGAIN;
    if (n_fds) fd_close(&fd);
    return n == -EAGAIN || n == -EMSGSIZE ? -EAGAIN : -EPIPE;
}

void builder_remove_contexts(const struct paths *paths) {
    char all[PATHS_FULL_MAX];
    (void) fd_remove_tree(AT_FDCWD, paths_state(paths, "contexts", all)); /* best effort */
}
