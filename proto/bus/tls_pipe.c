// SPDX-License-Identifier: Apache-2.0
/*   outer --> tls.in --> up --> inner        Each socket is read only while its buffer is empty.
 *   outer <-- tls.out <-- down <-- inner */
#include "tls_pipe.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

enum { BLOCK = 15 << 10 /* fits in one TLS record, and on the stack */ };

struct side {
    int fd; /* -1: not connected yet */
    uv_poll_t poll;
    bool ended; /* EOF received */
};

struct tls_pipe {
    const struct tls_pipe_ops *ops;
    void *ctx;
    struct tls *tls;
    struct side outer, inner;
    uint64_t sender;
    size_t shake_bytes;
    bool shut; /* inner is closed for writing */
    unsigned handles;
    struct wire_bytes up;
    uint8_t up_bytes[BLOCK];
};

static void on_ready(uv_poll_t *h, int status, int events);

static int send_buffered(const struct side *s, struct wire_bytes *b) {
    ssize_t n = bytes_left(b) ? send(s->fd, b->p + b->at, bytes_left(b), MSG_NOSIGNAL) : 0;
    if (n < 0) return errno == EAGAIN || errno == EINTR ? 0 : -errno;
    b->at += (size_t) n;
    if (b->at == b->len) b->at = b->len = 0;
    return 0;
}

static bool should_read_tls_socket(const struct tls_pipe *p) {
    return !p->outer.ended && (!p->tls->up || (p->tls->dry && !bytes_left(&p->up)));
}

static bool should_read_worker_socket(const struct tls_pipe *p) {
    return p->inner.fd >= 0 && !p->inner.ended && !bytes_left(&p->tls->out);
}

static int read_tls_socket(struct tls_pipe *p) {
    uint8_t block[BLOCK];
    ssize_t n = recv(p->outer.fd, block, sizeof block, 0);
    if (n < 0) return errno == EAGAIN || errno == EINTR ? 0 : -errno;
    p->outer.ended = n == 0;
    if (n == 0) return 0;
    uint8_t *to = bytes_append_uninitialized(&p->tls->in, (size_t) n);
    if (!to) return -ENOMEM;
    memcpy(to, block, (size_t) n);
    p->tls->dry = false;
    if (!p->tls->up) p->shake_bytes += (size_t) n;
    return 0;
}

static int continue_handshake(struct tls_pipe *p) {
    struct bus_peer peer = {.uid = (uid_t) -1};
    if (p->outer.ended || p->shake_bytes > TLS_PIPE_SHAKE_BYTES) return -EPROTO;
    int r = p->shake_bytes ? tls_handshake(p->tls, NULL) : 0;
    if (r <= 0) return r;
    tls_peer(p->tls, &peer);
    auto_fd int fd = p->ops->shaken(p->ctx, &peer);
    r = fd < 0 ? fd : uv_poll_init(p->outer.poll.loop, &p->inner.poll, fd);
    if (r < 0) return r;
    p->inner.fd = steal_fd(&fd);
    p->inner.poll.data = p;
    p->handles++;
    return 0;
}

/* Forwards until the worker's socket is full or no data is left. A send error is not fatal: the
 * worker may have responded and closed, and that response must still be delivered. */
static int decrypt_to_worker(struct tls_pipe *p) {
    while (!p->shut) {
        p->shut = send_buffered(&p->inner, &p->up) < 0;
        if (p->shut || bytes_left(&p->up)) break;
        int r = p->tls->dry ? 0 : tls_decrypt_input(p->tls, &p->up, NULL);
        if (r > 0) continue;
        if (r < 0 && r != -ECONNRESET) return r;
        if (r == 0 && !p->outer.ended) return 0;
        p->shut = true;
        (void) shutdown(p->inner.fd, SHUT_WR); /* may be closed already */
    }
    if (p->shut) p->outer.ended = true;
    return 0;
}

static int encrypt_from_worker(struct tls_pipe *p) {
    uint8_t block[BLOCK];
    ssize_t n = recv(p->inner.fd, block, sizeof block, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    p->inner.ended = n <= 0;
    if (n > 0)
        return tls_encrypt_output(p->tls, &(struct wire_bytes){.p = block, .len = (size_t) n});
    tls_send_close_notify(p->tls);
    return 0;
}

static void update_poll(struct side *s, bool reads, bool writes) {
    int events = (reads ? UV_READABLE : 0) | (writes ? UV_WRITABLE : 0);
    if (s->fd >= 0) (void) uv_poll_start(&s->poll, events, on_ready); /* the only poller */
}

static int relay_both_directions(struct tls_pipe *p) {
    int r = should_read_tls_socket(p) ? read_tls_socket(p) : 0;
    if (r == 0 && !p->tls->up) r = continue_handshake(p);
    if (r == 0 && p->tls->up) r = decrypt_to_worker(p);
    if (r == 0 && should_read_worker_socket(p)) r = encrypt_from_worker(p);
    int sent = send_buffered(&p->outer, &p->tls->out); /* also on error, to send the alert */
    return r < 0 ? r : sent;
}

static void on_ready(uv_poll_t *h, int status, int) {
    struct tls_pipe *p = h->data;
    bool broken = status < 0 && h == &p->outer.poll;
    if (broken || relay_both_directions(p) < 0 || (p->inner.ended && !bytes_left(&p->tls->out))) {
        p->ops->over(p->ctx);
        return;
    }
    update_poll(&p->outer, should_read_tls_socket(p), bytes_left(&p->tls->out) > 0);
    update_poll(&p->inner, should_read_worker_socket(p), !p->shut && bytes_left(&p->up) > 0);
}

static void pipe_free(struct tls_pipe *p) {
    fd_close(&p->outer.fd);
    fd_close(&p->inner.fd);
    tls_free(p->tls);
    mem_free(p);
}

/* Returns the peer's IPv4 address or IPv6 /64 prefix, or 0 if unknown. */
static uint64_t peer_address_key(int fd) {
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } a = {.v6 = {0}};
    socklen_t len = sizeof a;
    uint64_t halves[2];
    if (getpeername(fd, &a.any, &len) < 0) return 0;
    if (a.any.sa_family != AF_INET6) return a.v4.sin_addr.s_addr;
    memcpy(halves, &a.v6.sin6_addr, sizeof halves);
    return halves[0] ? halves[0] : halves[1]; /* the latter: IPv4-mapped */
}

void *tls_pipe_choose_to_evict(struct tls_pipe *const *pipes, size_t n) {
    size_t first = 0, most = 0;
    for (size_t i = 0; n - i > most; i++) {
        size_t count = 0;
        for (size_t k = i; k < n; k++) count += pipes[k]->sender == pipes[i]->sender;
        if (count <= most) continue;
        first = i;
        most = count;
    }
    return pipes[first]->ctx;
}

struct tls_pipe *tls_pipe_new(uv_loop_t *loop, const struct tls_contexts *c, int fd,
                              const struct tls_pipe_ops *ops, void *ctx) {
    struct tls_pipe *p = mem_zalloc(sizeof *p);
    if (!p) {
        fd_close(&fd);
        return NULL;
    }
    p->ops = ops;
    p->ctx = ctx;
    p->outer.fd = fd;
    p->sender = peer_address_key(fd);
    p->inner.fd = -1;
    p->up = (struct wire_bytes){.p = p->up_bytes, .cap = sizeof p->up_bytes};
    p->tls = tls_new(c, true);
    if (!p->tls || uv_poll_init(loop, &p->outer.poll, fd) < 0) {
        pipe_free(p);
        return NULL;
    }
    p->outer.poll.data = p;
    p->handles = 1;
    update_poll(&p->outer, true, false);
    return p;
}

bool tls_pipe_is_draining(const struct tls_pipe *p) {
    return os_peer_closed(p->inner.fd);
}

static void on_closed(uv_handle_t *h) {
    struct tls_pipe *p = h->data;
    if (--p->handles == 0) pipe_free(p);
}

void tls_pipe_close(struct tls_pipe *p) {
    uv_close((uv_handle_t *) &p->outer.poll, on_closed);
    if (p->inner.fd >= 0) uv_close((uv_handle_t *) &p->inner.poll, on_closed);
}
