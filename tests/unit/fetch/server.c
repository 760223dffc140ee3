// SPDX-License-Identifier: Apache-2.0
#include "server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { REQUEST_MAX = 64 << 10, ASKED_MAX = 1 << 20, SCRIPT_MAX = 32, TLS_HANDSHAKE = 22 };

/* Until FD can be read or the test is over: false. */
static bool await(const struct server *s, int fd) {
    struct pollfd p[] = {{.fd = s->stop[0], .events = POLLIN}, {.fd = fd, .events = POLLIN}};
    while (poll(p, 2, -1) < 0) ensure(errno == EINTR);
    return !p[0].revents;
}

static bool read_request(struct server *s, int fd, struct buf *ret) {
    char chunk[4096];
    while (!strstr(buf_str(ret), "\r\n\r\n")) {
        if (!await(s, fd)) return false;
        ssize_t n = read(fd, chunk, sizeof chunk);
        if (n <= 0 || buf_add(ret, chunk, (size_t) n) < 0) return false;
        if (ret->data[0] == TLS_HANDSHAKE) return false; /* it speaks without */
    }
    return true;
}

static const struct reply *choose(struct server *s, const char *request) {
    for (size_t i = 0; s->script[i].to; i++) {
        const struct reply *r = &s->script[i];
        if (!str_starts(request, r->to) || (r->with && !strstr(request, r->with)) ||
            (r->without && strstr(request, r->without)) || (r->times && s->given[i] == r->times))
            continue;
        s->given[i]++;
        return r;
    }
    return NULL;
}

static void send_some(int fd, const void *data, size_t n) {
    const char *at = data;
    while (n) {
        ssize_t k = send(fd, at, n, MSG_NOSIGNAL);
        if (k <= 0) return; /* it has heard enough */
        at += k;
        n -= (size_t) k;
    }
}

static void send_head(const struct server *s, int fd, const char *head) {
    struct buf b;
    buf_init(&b, REQUEST_MAX);
    (void) buf_puts(&b, "HTTP/1.1 ");
    for (; *head; head++)
        if (*head == '@')
            (void) buf_puts(&b, s->host);
        else if (*head == '#')
            (void) buf_puts(&b, strchr(s->host, ':') + 1);
        else
            (void) buf_putc(&b, *head);
    (void) buf_puts(&b, "Connection: close\r\n\r\n");
    send_some(fd, b.data, b.len);
    buf_fini(&b);
}

static bool hung_up(int fd) {
    char c;
    return recv(fd, &c, 1, MSG_DONTWAIT) == 0;
}

static void answer(struct server *s, int fd, const struct reply *r) {
    static const char missing[] = "404 Not Found\r\nContent-Type: text/plain\r\n";
    static const char more[4096] = "x";
    size_t n = !r || !r->body ? 0 : r->size ? r->size : strlen(r->body);
    struct pollfd p = {.fd = s->stop[0], .events = POLLIN};
    if (r && r->how == GONE) return;
    if (r && r->how == LATE) (void) poll(&p, 1, 3000);
    if (r && r->how == SILENT) (void) poll(&p, 1, -1);
    send_head(s, fd, r ? r->head : missing);
    if (r) send_some(fd, r->body, r->how == HALF ? n / 2 : n);
    while (r && r->how == ENDLESS && !hung_up(fd) && poll(&p, 1, 0) == 0) send_some(fd, more, 4096);
    if (r && r->how == STALL) (void) await(s, fd); /* the client hangs up */
}

static void *run(void *ctx) {
    struct server *s = ctx;
    while (await(s, s->listener)) {
        auto_fd int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC);
        struct buf request;
        buf_init(&request, REQUEST_MAX);
        if (fd >= 0 && read_request(s, fd, &request)) {
            ensure(buf_add(&s->asked, request.data, request.len) == 0);
            answer(s, fd, choose(s, request.data));
            (void) shutdown(fd, SHUT_WR);
        }
        buf_fini(&request);
    }
    return NULL;
}

void server_start(struct server *s, const struct reply *script) {
    server_start_at(s, script, "127.0.0.1");
}

void server_start_at(struct server *s, const struct reply *script, const char *address) {
    struct sockaddr_in a = {.sin_family = AF_INET};
    socklen_t len = sizeof a;
    ensure(inet_pton(AF_INET, address, &a.sin_addr) == 1);
    *s = (struct server){.script = script};
    buf_init(&s->asked, ASKED_MAX);
    s->given = mem_array(SCRIPT_MAX, sizeof *s->given);
    s->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ensure(s->given && pipe2(s->stop, O_CLOEXEC) == 0);
    ensure(bind(s->listener, (struct sockaddr *) &a, sizeof a) == 0);
    ensure(listen(s->listener, 16) == 0);
    ensure(getsockname(s->listener, (struct sockaddr *) &a, &len) == 0);
    (void) snprintf(s->host, sizeof s->host, "%s:%u", address, ntohs(a.sin_port));
    ensure(pthread_create(&s->thread, NULL, run, s) == 0);
}

void server_stop(struct server *s) {
    fd_close(&s->stop[1]);
    ensure(pthread_join(s->thread, NULL) == 0);
    fd_close(&s->stop[0]);
    fd_close(&s->listener);
}

void server_free(struct server *s) {
    buf_fini(&s->asked);
    mem_free(s->given);
}

size_t server_count(const struct server *s, const char *what) {
    size_t n = 0;
    for (const char *at = buf_str(&s->asked); (at = strstr(at, what)); at++) n++;
    return n;
}
