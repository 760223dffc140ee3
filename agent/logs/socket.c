// SPDX-License-Identifier: Apache-2.0
/*     RESOLVING (pool) -> CONNECTING -> CONNECTED <-> full
 *                \             |            |
 *                 `------------+------------+--> broken() -> closed by its owner
 *
 * A Unix socket skips resolution and connects immediately.
 */
#include "agent/logs/socket.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { SYN_RETRIES = 4 }; /* about 30 s */

struct log_socket {
    uv_loop_t *loop;
    const struct log_socket_ops *ops;
    void *ctx;
    struct logging_address to;
    unsigned nth;
    uv_getaddrinfo_t lookup;
    uv_poll_t poll;
    int fd;
    bool looking_up, polling, stream, closed;
};

static void on_event(uv_poll_t *h, int status, int events);

static void maybe_free(struct log_socket *s) {
    if (!s->closed || s->looking_up || s->polling) return;
    fd_close(&s->fd);
    mem_free(s);
}

static int error_of(const struct log_socket *s) {
    int e = 0;
    socklen_t len = sizeof e;
    return getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &e, &len) < 0 ? -errno : -e;
}

static void broken(struct log_socket *s, int code) {
    struct err err = {0};
    if (s->polling) uv_poll_stop(&s->poll);
    err_say(&err, code, "%s", err_text(code));
    s->ops->broken(s->ctx, &err);
}

/* ---- connecting ---- */

static int start_polling(struct log_socket *s) {
    int r = uv_poll_init(s->loop, &s->poll, s->fd);
    if (r < 0) return r;
    s->polling = true;
    return uv_poll_start(&s->poll, UV_READABLE | UV_WRITABLE, on_event);
}

static int open_and_connect(struct log_socket *s, const struct sockaddr *to, socklen_t len,
                            int type) {
    fd_close(&s->fd);
    s->stream = type == SOCK_STREAM;
    s->fd = socket(to->sa_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (s->fd < 0) return -errno;
    if (to->sa_family != AF_UNIX && s->stream) {
        const int syns = SYN_RETRIES, dead = LOG_SOCKET_DEAD_MS;
        (void) setsockopt(s->fd, IPPROTO_TCP, TCP_SYNCNT, &syns, sizeof syns);
        (void) setsockopt(s->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead, sizeof dead);
    }
    return connect(s->fd, to, len) < 0 && errno != EINPROGRESS ? -errno : 0;
}

static int connect_unix(struct log_socket *s) {
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = strlen(s->to.host);
    if (len >= sizeof to.sun_path) return -ENAMETOOLONG;
    memcpy(to.sun_path, s->to.host, len);
    int r = open_and_connect(s, (struct sockaddr *) &to, sizeof to, SOCK_DGRAM);
    if (r == -EPROTOTYPE) r = open_and_connect(s, (struct sockaddr *) &to, sizeof to, SOCK_STREAM);
    return r < 0 ? r : start_polling(s);
}

static const struct addrinfo *address_of_turn(const struct addrinfo *list, unsigned nth) {
    unsigned n = 0;
    for (const struct addrinfo *a = list; a; a = a->ai_next) n++;
    const struct addrinfo *a = list;
    for (nth %= n ? n : 1; nth; nth--) a = a->ai_next;
    return a;
}

static void on_address(uv_getaddrinfo_t *q, int status, struct addrinfo *list) {
    struct log_socket *s = container_of(q, struct log_socket, lookup);
    s->looking_up = false;
    if (s->closed) {
        uv_freeaddrinfo(list);
        maybe_free(s);
        return;
    }
    const struct addrinfo *a = status < 0 ? NULL : address_of_turn(list, s->nth);
    int r = a ? open_and_connect(s, a->ai_addr, a->ai_addrlen, a->ai_socktype) : 0;
    uv_freeaddrinfo(list);
    if (a && r == 0) r = start_polling(s);
    if (a && r == 0) return;
    struct err err = {0};
    err_say(&err, a ? r : -EHOSTUNREACH, "%s", a ? err_text(r) : "cannot resolve the host name");
    s->ops->broken(s->ctx, &err);
}

int log_socket_open(uv_loop_t *loop, const struct logging_address *to, unsigned nth,
                    const struct log_socket_ops *ops, void *ctx, struct log_socket **ret,
                    struct err *err) {
    struct log_socket *s = mem_zalloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "cannot connect");
    *s = (struct log_socket){.loop = loop, .ops = ops, .ctx = ctx, .to = *to, .nth = nth, .fd = -1};
    int r;
    if (to->transport == LOGGING_UNIX) {
        r = connect_unix(s);
    } else {
        struct addrinfo hints = {.ai_family = AF_UNSPEC,
                                 .ai_socktype =
                                     to->transport == LOGGING_TCP ? SOCK_STREAM : SOCK_DGRAM};
        r = uv_getaddrinfo(loop, &s->lookup, on_address, s->to.host, s->to.port, &hints);
        s->looking_up = r == 0;
    }
    if (r < 0) {
        log_socket_close(s);
        return err_say(err, r, "%s", err_text(r));
    }
    *ret = s;
    return 0;
}

/* ---- connected ---- */

static int receive(struct log_socket *s) {
    char data[4096];
    ssize_t n = recv(s->fd, data, sizeof data, MSG_DONTWAIT);
    if (n == 0 && s->stream) return -EPIPE;
    if (n < 0) return errno != EAGAIN && errno != EINTR ? -errno : 0;
    if (s->ops->received) s->ops->received(s->ctx, data, (size_t) n);
    return 0;
}

static void on_event(uv_poll_t *h, int status, int events) {
    struct log_socket *s = container_of(h, struct log_socket, poll);
    /* A TLS alert that precedes a reset explains it, so it is read first. */
    int r = s->ops->received ? receive(s) : 0;
    if (s->closed) return;
    if (r == 0) r = error_of(s);
    if (r == 0 && !s->ops->received && (events & UV_READABLE)) r = receive(s);
    if (r == 0 && status < 0) r = -ECONNRESET;
    if (r < 0) {
        broken(s, r);
        return;
    }
    if (!(events & UV_WRITABLE)) return;
    uv_poll_start(&s->poll, UV_READABLE, on_event);
    s->ops->writable(s->ctx);
}

bool log_socket_is_stream(const struct log_socket *s) {
    return s->stream;
}

int64_t log_socket_send(struct log_socket *s, const void *data, size_t len) {
    ssize_t n = send(s->fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n >= 0) return n;
    if (errno != EAGAIN && errno != EINTR) return -errno;
    uv_poll_start(&s->poll, UV_READABLE | UV_WRITABLE, on_event);
    return -EAGAIN;
}

int64_t log_socket_unacked(const struct log_socket *s) {
    int n = 0, r = error_of(s);
    if (r < 0) return r;
    return ioctl(s->fd, SIOCOUTQ, &n) < 0 ? -errno : n;
}

/* ---- end ---- */

bool log_socket_finish(struct log_socket *s, int timeout_ms) {
    const int64_t deadline_ms = clock_mono_ms() + timeout_ms;
    char ignored[512];
    if (shutdown(s->fd, SHUT_WR) < 0) return false;
    for (int64_t left_ms; (left_ms = deadline_ms - clock_mono_ms()) > 0;) {
        (void) poll(&(struct pollfd){.fd = s->fd, .events = POLLIN}, 1, (int) left_ms);
        const ssize_t n = recv(s->fd, ignored, sizeof ignored, MSG_DONTWAIT);
        if (n == 0) return true;
        if (n < 0 && errno != EAGAIN && errno != EINTR) return false;
    }
    return false;
}

static void on_closed(uv_handle_t *h) {
    struct log_socket *s = container_of((uv_poll_t *) h, struct log_socket, poll);
    s->polling = false;
    maybe_free(s);
}

void log_socket_close(struct log_socket *s) {
    if (!s) return;
    s->closed = true;
    if (s->looking_up) (void) uv_cancel((uv_req_t *) &s->lookup); /* or its answer comes late */
    if (s->polling) uv_close((uv_handle_t *) &s->poll, on_closed);
    maybe_free(s);
}
