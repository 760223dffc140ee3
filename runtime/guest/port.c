// SPDX-License-Identifier: Apache-2.0
#include "port.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "proto/base/fd.h"
#include "proto/model/sandbox.h"

enum { HANDSHAKE_MS = 100 }; /* a loopback connect completes at once, unless the backlog is full */

static struct sockaddr_un unix_address(const char *path) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
    return address;
}

int port_listen_unix_socket(const char *path, struct err *err) {
    const struct sockaddr_un address = unix_address(path);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const void *) &address, sizeof address) < 0 ||
        listen(fd, SOMAXCONN) < 0)
        return err_set(err, -errno, "cannot listen on %s", path);
    return steal_fd(&fd);
}

static int connect_to(const void *address, socklen_t len) {
    const int family = ((const struct sockaddr *) address)->sa_family;
    auto_fd int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = 0;
    if (fd < 0 || (connect(fd, address, len) < 0 && errno != EINPROGRESS)) return -errno;
    if (poll(&(struct pollfd){fd, POLLOUT, 0}, 1, HANDSHAKE_MS) < 1) return -ETIMEDOUT;
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}) < 0) return -errno;
    return error ? -error : steal_fd(&fd);
}

static int connect_to_loopback(int pidfd, uint16_t port) {
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr_in6 in6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    auto_fd int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0 || setns(pidfd, CLONE_NEWNET) < 0) return -errno;
    int fd = connect_to(&in, sizeof in);
    const int fd6 = fd == -ECONNREFUSED ? connect_to(&in6, sizeof in6) : -1;
    ensure(setns(own, CLONE_NEWNET) == 0);
    return fd6 < 0 ? fd : fd6;
}

int port_connect(int pidfd, const char *daemon_socket, uint32_t port, struct err *err) {
    const struct sockaddr_un daemon = unix_address(daemon_socket ? daemon_socket : "");
    int fd = daemon_socket && port == SANDBOX_DAEMON_PORT
                 ? connect_to(&daemon, sizeof daemon)
                 : connect_to_loopback(pidfd, (uint16_t) port);
    return fd < 0 ? err_set(err, fd, "cannot connect to port %u", port) : fd;
}
