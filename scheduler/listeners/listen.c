// SPDX-License-Identifier: Apache-2.0
#include "listen.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { BACKLOG = 1024 };

const char *listen_parse_port(const char *wish, uint16_t *ret_port) {
    char number[8];
    uint32_t port = 0;
    size_t n = strcspn(wish, ",");
    snprintf(number, sizeof number, "%.*s", (int) (n < sizeof number ? n : 0), wish);
    if (str_to_u32(number, UINT16_MAX, &port) < 0 || !port) return NULL;
    *ret_port = (uint16_t) port;
    return wish + n;
}

int listen_everywhere(uint16_t port) {
    static const int on = 1, off = 0;
    const struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    const int type = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;
    auto_fd int fd = socket(AF_INET6, type, 0);
    bool dual_stack = fd >= 0 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0;
    if (fd < 0) fd = socket(AF_INET, type, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0) return -errno;
    int r = dual_stack ? bind(fd, (const struct sockaddr *) &six, sizeof six)
                       : bind(fd, (const struct sockaddr *) &four, sizeof four);
    return r < 0 || listen(fd, BACKLOG) < 0 ? -errno : steal_fd(&fd);
}

int listen_on_loopback(uint16_t port) {
    static const int on = 1;
    const struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    auto_fd int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(fd, (const struct sockaddr *) &a, sizeof a) < 0 || listen(fd, BACKLOG) < 0)
        return -errno;
    return steal_fd(&fd);
}
