// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "outq.h"
#include "proto/base/fd.h"
#include "proto/platform/fd_pass.h"

enum { PACKET_SNDBUF = 512 * 1024 };

/* Both directions retry on ECONNRESET. The kernel reports it once, ahead of the peer's last packets, if the peer
 * closed without reading all of ours. */
int packet_send(int socket, const void *data, size_t len, const int *fds, size_t n_fds) {
    if (n_fds > LIMIT_PACKET_FDS) return -EINVAL;
    for (;;) {
        ssize_t n = fd_send(socket, data, len, fds, n_fds, MSG_DONTWAIT);
        if (n != -ECONNRESET) return n < 0 ? (int) n : 0;
    }
}

int packet_receive(int socket, void *data, size_t cap, int *fds, size_t *ret_n_fds) {
    for (;;) {
        *ret_n_fds = LIMIT_PACKET_FDS;
        ssize_t n = fd_recv(socket, data, cap, fds, ret_n_fds, MSG_DONTWAIT);
        if (n != -ECONNRESET) return (int) n;
    }
}

static int address(const char *path, struct sockaddr_un *ret) {
    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof ret->sun_path) return -ENAMETOOLONG;
    memcpy(ret->sun_path, path, strlen(path) + 1);
    return 0;
}

static int unix_socket(void) {
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return -errno;
    int room = PACKET_SNDBUF; /* one whole packet must fit; the kernel clips to its maximum */
    (void) setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    return fd;
}

/* Made under another name and renamed, so that the name always means somebody who listens. */
int packet_listen(const char *path, struct err *err) {
    char fresh[sizeof((struct sockaddr_un *) 0)->sun_path];
    int n = snprintf(fresh, sizeof fresh, "%s~", path);
    struct sockaddr_un a;
    if (n < 0 || (size_t) n >= sizeof fresh || address(fresh, &a) < 0)
        return err_set(err, -ENAMETOOLONG, "socket %s", path);
    auto_fd int fd = unix_socket();
    if (fd < 0) return err_set(err, fd, "socket %s", path);
    (void) unlink(fresh); /* of a predecessor that was killed right here */
    mode_t mask = umask(0177);
    int r = bind(fd, (struct sockaddr *) &a, sizeof a) < 0 ? -errno : 0;
    umask(mask);
    if (r == 0 && listen(fd, 64) < 0) r = -errno;
    if (r == 0 && rename(fresh, path) < 0) r = -errno;
    if (r < 0) return err_set(err, r, "cannot listen on %s", path);
    return steal_fd(&fd);
}

int packet_connect(const char *path) {
    struct sockaddr_un a;
    int r = address(path, &a);
    if (r < 0) return r;
    auto_fd int fd = unix_socket();
    if (fd < 0) return fd;
    if (connect(fd, (struct sockaddr *) &a, sizeof a) < 0) return -errno;
    return steal_fd(&fd);
}

bool packet_peer_ok(int socket) {
    struct ucred c;
    socklen_t len = sizeof c;
    return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &c, &len) == 0 && c.uid == geteuid();
}
