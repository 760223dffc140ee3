// SPDX-License-Identifier: Apache-2.0
/* I/O on upgraded connections, which libmicrohttpd has released. `hangups` reports their readiness. */
#include <errno.h>
#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "server_internal.h"

enum { INPUT_BYTES = 8 << 10, HEADER_POLL_MS = 1, HEADER_TIMEOUT_MS = 10000 };

static void set_epoll_events(struct http_request *r, uint32_t events) {
    struct epoll_event e = {.events = events, .data.ptr = r};
    if (events == r->watched) return;
    r->watched = events;
    (void) epoll_ctl(r->server->hangups, EPOLL_CTL_MOD, r->fd, &e);
}

static void close_upgraded(struct http_request *r) {
    (void) epoll_ctl(r->server->hangups, EPOLL_CTL_DEL, r->fd, NULL);
    (void) MHD_upgrade_action(r->plain, MHD_UPGRADE_ACTION_CLOSE);
    r->plain = NULL;
    http__schedule_mhd_run(r->server);
}

static void poll_unread_headers(void *ctx) {
    struct http_server *s = ctx;
    const struct list *last = s->unread.prev; /* http__flush_upgraded() may append requests again */
    for (bool more = !list_empty(&s->unread); more;) {
        struct http_request *r = list_entry(s->unread.next, struct http_request, unread);
        more = &r->unread != last;
        list_del(&r->unread);
        if (r->plain) http__flush_upgraded(r);
    }
}

/* python3-docker reads the headers through a buffer and the stream directly from the socket, so it
 * loses data that arrives with the headers. No event reports that the client has read them, so poll
 * the send queue. */
static bool headers_are_unread(struct http_request *r) {
    struct timer *t = &r->server->heads;
    int unread = 0;
    if (uv_now(r->server->loop) >= r->head_until_ms || ioctl(r->fd, SIOCOUTQ, &unread) < 0 ||
        !unread) {
        r->head_until_ms = 0;
        return false;
    }
    if (list_empty(&r->unread)) list_add_tail(&r->server->unread, &r->unread);
    if (!timer_active(t))
        timer_start(t, r->server->loop, HEADER_POLL_MS, poll_unread_headers, r->server);
    return true;
}

/* Sends buffered output until the socket would block. */
void http__flush_upgraded(struct http_request *r) {
    if (!r->broken && http_unsent_bytes(r) && headers_are_unread(r)) return;
    while (!r->broken && http_unsent_bytes(r)) {
        ssize_t n =
            send(r->fd, r->out.data + r->sent, http_unsent_bytes(r), MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno == EAGAIN) {
            set_epoll_events(r, r->watched | EPOLLOUT);
            return;
        }
        if (n < 0) r->broken = true;
        if (n > 0) r->sent += (size_t) n;
    }
    set_epoll_events(r, r->watched & ~(uint32_t) EPOLLOUT);
    bool had = r->out.len > 0;
    http__free_output(r);
    if (r->broken || r->ended)
        close_upgraded(r);
    else if (had && r->drained)
        r->drained(r->ctx);
}

static void deliver_input(struct http_request *r, const char *data, size_t n) {
    bool more = r->input(r->ctx, data, n);
    if (r->plain && (!more || !n)) set_epoll_events(r, r->watched & ~(uint32_t) EPOLLIN);
}

void http__on_upgraded_events(struct http_request *r, uint32_t events) {
    char data[INPUT_BYTES];
    if (events & EPOLLOUT) http__flush_upgraded(r);
    if (!r->plain || !(events & EPOLLIN)) return;
    ssize_t n = recv(r->fd, data, sizeof data, MSG_DONTWAIT);
    if (n >= 0) deliver_input(r, data, (size_t) n);
}

void http_resume_input(struct http_request *r) {
    if (r->plain) set_epoll_events(r, r->watched | EPOLLIN);
    if (!r->paused) return;
    r->paused = false;
    http__resume(r);
}

void http__on_upgraded(void *cls, struct MHD_Connection *, void *, const char *extra, size_t n,
                       MHD_socket fd, struct MHD_UpgradeResponseHandle *h) {
    struct http_request *r = cls;
    struct epoll_event e = {.events = EPOLLIN, .data.ptr = r};
    r->plain = h;
    r->fd = fd;
    r->watched = EPOLLIN;
    if (!r->websocket) r->head_until_ms = uv_now(r->server->loop) + HEADER_TIMEOUT_MS;
    (void) epoll_ctl(r->server->hangups, EPOLL_CTL_ADD, fd, &e);
    if (n) deliver_input(r, extra, n);
    if (r->plain && (http_unsent_bytes(r) || r->ended)) http__flush_upgraded(r);
}
