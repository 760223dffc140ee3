// SPDX-License-Identifier: Apache-2.0
/* endpoint.c creates each connection, which then has at most one receive and one send pending in nng. wire_close()
 * cancels both, and the last completion frees the connection. If none is pending, a synthetic completion does, so it
 * is never freed inside a call. nng's threads touch only the aio, its buffer and the mailbox entry. Received data
 * passes through nng's poller and a worker thread, because nng calls back only from workers and does not expose its
 * descriptors. */
#include "wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <nng/nng.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { SPARE_MAX = 256 << 10 };

/* What nng 1.5 to 1.10 can say of a dial, an accept, a send or a receive; it turns the errno of a
 * system call into one of these, or adds it to NNG_ESYSERR. */
static const struct {
    int nng, code;
} meanings[] = {
    {NNG_EINTR, -EINTR},
    {NNG_ENOMEM, -ENOMEM},
    {NNG_EINVAL, -EINVAL},
    {NNG_EBUSY, -EBUSY},
    {NNG_ETIMEDOUT, -ETIMEDOUT},
    {NNG_ECONNREFUSED, -ECONNREFUSED},
    {NNG_EAGAIN, -EAGAIN}, /* somebody listens and has a full backlog */
    {NNG_ENOTSUP, -ENOTSUP},
    {NNG_EADDRINUSE, -EADDRINUSE},
    {NNG_ESTATE, -EINVAL},
    {NNG_ENOENT, -ENOENT},
    {NNG_EPROTO, -EPROTO},
    {NNG_EUNREACHABLE, -EHOSTUNREACH},
    {NNG_EADDRINVAL, -EADDRNOTAVAIL},
    {NNG_EPERM, -EACCES},
    {NNG_EMSGSIZE, -EMSGSIZE},
    {NNG_ECANCELED, -ECANCELED},
    {NNG_ENOFILES, -EMFILE},
    {NNG_ENOSPC, -ENOSPC},
    {NNG_EEXIST, -EEXIST},
    {NNG_ECRYPTO, -EPROTO},
    {NNG_EPEERAUTH, -EACCES},
    {NNG_EINTERNAL, -EIO},
    /* The peer is gone, in whichever way: all the same to us. */
    {NNG_ECLOSED, -ECONNRESET},
    {NNG_ECONNSHUT, -ECONNRESET},
    {NNG_ECONNABORTED, -ECONNRESET},
    {NNG_ECONNRESET, -ECONNRESET},
};

int wire__errno(int nng) {
    if (nng & NNG_ESYSERR) return -(nng & ~NNG_ESYSERR);
    for (size_t i = 0; i < array_len(meanings); i++)
        if (meanings[i].nng == nng) return meanings[i].code;
    return -EIO;
}

/* --- life ----------------------------------------------------------------------------------- */

static void wire_free(struct wire *w) {
    if (w->send_aio) nng_aio_free(w->send_aio);
    if (w->recv_aio) nng_aio_free(w->recv_aio);
    if (w->stream) nng_stream_free(w->stream);
    if (--w->pool->wires == 0) nng_aio_free(steal_ptr(&w->pool->at_once));
    w->pool->mailbox->users--;
    tls_free(w->tls);
    mem_free(w->rx.p);
    mem_free(w->out.p);
    mem_free(w->pending.p);
    mem_free(w);
}

static void free_if_idle(struct wire *w) {
    if (!w->receiving && !w->sending) wire_free(w);
}

static void deliver_close(struct mail *m) {
    wire_free(container_of(m, struct wire, close_mail));
}

static void deliver_recv(struct mail *m);
static void deliver_send(struct mail *m);

static void on_recv(void *arg) {
    struct wire *w = arg;
    mailbox_push(w->pool->mailbox, &w->recv_mail);
}

static void on_send(void *arg) {
    struct wire *w = arg;
    mailbox_push(w->pool->mailbox, &w->send_mail);
}

struct wire *wire_new(struct wire_pool *pool, nng_stream *stream, struct tls *tls) {
    struct wire *w = mem_zalloc(sizeof *w);
    if (!w) {
        nng_stream_free(stream);
        return NULL;
    }
    w->pool = pool;
    w->stream = stream;
    w->recv_mail.deliver = deliver_recv;
    w->send_mail.deliver = deliver_send;
    w->close_mail.deliver = deliver_close;
    pool->mailbox->users++;
    pool->wires++;
    if ((!pool->at_once && nng_aio_alloc(&pool->at_once, NULL, NULL)) ||
        nng_aio_alloc(&w->recv_aio, on_recv, w) || nng_aio_alloc(&w->send_aio, on_send, w)) {
        wire_free(w);
        return NULL;
    }
    nng_aio_set_timeout(w->send_aio, NNG_DURATION_INFINITE); /* PING has the deadline */
    /* A turn's frames are one send already: Nagle would hold it back until the peer has acknowledged the
     * last one, for 40 ms if that needed no answer. ipc:// has no such option. */
    (void) nng_stream_set_bool(stream, NNG_OPT_TCP_NODELAY, true);
    w->tls = tls;
    return w;
}

void wire_attach(struct wire *w, const struct wire_ops *ops, void *owner) {
    w->ops = ops;
    w->owner = owner;
}

void wire_close(struct wire *w) {
    if (!w || w->closing) return;
    w->closing = true;
    w->owner = NULL;
    w->pool->held -= w->out.cap + w->pending.cap; /* free soon */
    nng_stream_close(w->stream);
    if (!w->receiving && !w->sending) mailbox_push(w->pool->mailbox, &w->close_mail);
}

struct bus_peer wire_peer(const struct wire *w) {
    struct bus_peer peer = {.uid = (uid_t) -1, .pid = 0};
    uint64_t v;
    if (nng_stream_get_uint64(w->stream, NNG_OPT_IPC_PEER_UID, &v) == 0) peer.uid = (uid_t) v;
    if (nng_stream_get_uint64(w->stream, NNG_OPT_IPC_PEER_PID, &v) == 0) peer.pid = (pid_t) v;
    if (w->tls) tls_peer(w->tls, &peer);
    return peer;
}

/* IPv4 that has come to a socket for both is what it is. */
static struct host_ip ip_of(const struct wire *w, const char *which) {
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    struct host_ip ip = {0};
    nng_sockaddr a;
    if (nng_stream_get_addr(w->stream, which, &a)) return ip;
    if (a.s_family == NNG_AF_INET) ip.v4 = ntohl(a.s_in.sa_addr);
    if (a.s_family != NNG_AF_INET6) return ip;
    memcpy(ip.v6, a.s_in6.sa_addr, sizeof ip.v6);
    if (memcmp(ip.v6, mapped, sizeof mapped) != 0) return ip;
    memcpy(&ip.v4, ip.v6 + sizeof mapped, sizeof ip.v4);
    return (struct host_ip){.v4 = ntohl(ip.v4)};
}

struct host_ip wire_local_ip(const struct wire *w) {
    return ip_of(w, NNG_OPT_LOCADDR);
}

struct host_ip wire_peer_ip(const struct wire *w) {
    return ip_of(w, NNG_OPT_REMADDR);
}

/* --- in ------------------------------------------------------------------------------------- */

/* Into B, which has room. */
static void receive_into(struct wire *w, struct wire_bytes *b) {
    ensure(b->len < b->cap);
    int64_t left = w->deadline_ms ? w->deadline_ms - clock_mono_ms() : 0;
    nng_aio_set_timeout(w->recv_aio, !w->deadline_ms ? NNG_DURATION_INFINITE /* as above */
                                     : left > 0      ? (nng_duration) left
                                                     : NNG_DURATION_ZERO);
    nng_iov iov = {.iov_buf = b->p + b->len, .iov_len = b->cap - b->len};
    (void) nng_aio_set_iov(w->recv_aio, 1, &iov); /* fails above 8 parts only */
    w->receiving = true;
    nng_stream_recv(w->stream, w->recv_aio);
}

static int receive_records(struct wire *w) {
    int r = bytes_prepare_receive_buffer(&w->tls->in, 0);
    if (r == 0) receive_into(w, &w->tls->in);
    return r;
}

int wire_receive(struct wire *w, size_t need) {
    if (w->receiving || w->closing) return 0;
    if (w->tls && !w->tls->up) return receive_records(w);
    int r = bytes_prepare_receive_buffer(&w->rx, need);
    if (r < 0) return r;
    if (!w->tls) {
        receive_into(w, &w->rx);
    } else if (w->tls->dry) {
        return receive_records(w);
    } else { /* it may have some: at the top of the loop, as with all that is received */
        w->receiving = w->reading = true;
        mailbox_push(w->pool->mailbox, &w->recv_mail);
    }
    return 0;
}

static void read_records(struct wire *w) {
    struct err err = {0};
    int r = tls_decrypt_input(w->tls, &w->rx, &err);
    if (r == 0) r = receive_records(w);
    if (r > 0)
        w->ops->received(w->owner);
    else if (r < 0)
        w->ops->broken(w->owner, r, err.text[0] ? err.text : "out of memory while receiving");
}

static void take(struct wire *w, size_t n) {
    if (!w->tls) {
        w->rx.len += n;
        w->ops->received(w->owner);
        return;
    }
    w->tls->in.len += n;
    w->tls->dry = false;
    if (w->tls->up)
        read_records(w);
    else
        w->ops->received(w->owner);
}

static void deliver_recv(struct mail *m) {
    struct wire *w = container_of(m, struct wire, recv_mail);
    bool reading = w->reading;
    w->receiving = w->reading = false;
    if (w->closing) {
        free_if_idle(w);
        return;
    }
    if (reading) {
        read_records(w);
        return;
    }
    int code = nng_aio_result(w->recv_aio);
    size_t n = nng_aio_count(w->recv_aio);
    if (code == NNG_ECLOSED || code == NNG_ECONNSHUT || (code == 0 && n == 0))
        w->ops->broken(w->owner, -ECONNRESET, "closed by the peer");
    else if (code)
        w->ops->broken(w->owner, wire__errno(code), nng_strerror(code));
    else
        take(w, n);
}

/* --- out ------------------------------------------------------------------------------------ */

static void take_spare(struct wire *w, struct wire_bytes *b) {
    *b = w->pool->spare;
    w->pool->spare = (struct wire_bytes){0};
    w->pool->held += b->cap;
}

/* B is empty. */
static void give_back(struct wire *w, struct wire_bytes *b) {
    w->pool->held -= b->cap;
    if (b->cap <= SPARE_MAX && b->cap > w->pool->spare.cap) {
        struct wire_bytes smaller = w->pool->spare;
        w->pool->spare = (struct wire_bytes){.p = b->p, .cap = b->cap};
        *b = smaller;
    }
    mem_free(b->p);
    *b = (struct wire_bytes){0};
}

uint8_t *wire_reserve(struct wire *w, size_t n) {
    if (w->pending.cap == 0) take_spare(w, &w->pending);
    size_t had = w->pending.cap;
    uint8_t *p = bytes_append_uninitialized(&w->pending, n);
    w->pool->held += w->pending.cap - had;
    return p;
}

/* The next piece, encrypted, and what TLS has to say itself. */
static void seal(struct wire *w) {
    if (w->tls->out.cap == 0) {
        w->tls->out = w->pool->spare;
        w->pool->spare = (struct wire_bytes){0};
    }
    w->unsealed = w->tls->up && tls_encrypt_output(w->tls, &w->pending) < 0;
    w->out = w->tls->out;
    w->tls->out = (struct wire_bytes){0};
    w->pool->held += w->out.cap;
    if (bytes_left(&w->pending) == 0) give_back(w, &w->pending);
}

static void send_by(struct wire *w, nng_aio *aio) {
    nng_iov iov = {.iov_buf = w->out.p + w->out.at, .iov_len = bytes_left(&w->out)};
    (void) nng_aio_set_iov(aio, 1, &iov);
    nng_stream_send(w->stream, aio);
}

/* What the kernel takes now. nng writes within nng_stream_send, and ends an aio that has no callback
 * right there, where one with a callback would wake a worker, and that the loop. If the socket is full,
 * the cancel takes the send back with nothing written: it leaves the stream alone, and the wait is
 * for one write of nng's poller at most. A failure is left to the send that follows. */
static void send_at_once(struct wire *w) {
    nng_aio *aio = w->pool->at_once;
    send_by(w, aio);
    nng_aio_cancel(aio);
    nng_aio_wait(aio);
    w->out.at += nng_aio_count(aio);
}

static void take_next(struct wire *w) {
    give_back(w, &w->out);
    if (w->tls) {
        seal(w);
    } else {
        w->out = w->pending;
        w->pending = (struct wire_bytes){0};
    }
}

void wire_flush(struct wire *w) {
    if (w->sending || w->closing) return;
    if (bytes_left(&w->out) == 0) { /* else the socket was full a moment ago */
        take_next(w);
        if (!w->unsealed && bytes_left(&w->out) > 0) send_at_once(w);
    }
    w->sending = w->unsealed || bytes_left(&w->out) > 0;
    if (w->unsealed)
        mailbox_push(w->pool->mailbox, &w->send_mail);
    else if (w->sending)
        send_by(w, w->send_aio);
    else
        give_back(w, &w->out);
}

static void deliver_send(struct mail *m) {
    struct wire *w = container_of(m, struct wire, send_mail);
    w->sending = false;
    if (w->closing) {
        free_if_idle(w);
        return;
    }
    int code = w->unsealed ? NNG_ENOMEM : nng_aio_result(w->send_aio);
    if (code) {
        w->ops->broken(w->owner, wire__errno(code), nng_strerror(code));
        return;
    }
    w->out.at += nng_aio_count(w->send_aio);
    ensure(w->out.at <= w->out.len);
    wire_flush(w);
    w->ops->sent(w->owner);
}

size_t wire_queued(const struct wire *w) {
    return bytes_left(&w->out) + bytes_left(&w->pending);
}

int wire_handshake(struct wire *w, struct err *err) {
    int r = tls_handshake(w->tls, err);
    wire_flush(w);
    return r;
}
