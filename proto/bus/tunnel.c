// SPDX-License-Identifier: Apache-2.0
#include "proto/bus/tunnel.h"

#include <errno.h>
#include <sys/socket.h>

#include "metrics.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"

enum { TUNNEL_MESSAGE = TUNNEL_PIECE + 16 };

struct tunnel_bytes {
    struct buf buf;
    size_t credit; /* flow-control credit to return once they are written */
};

struct tunnel {
    uv_tcp_t tcp;
    struct bus_stream *stream; /* NULL: closed */
    struct err err;
    bool closed; /* the socket is closed */
    tunnel_over over;
    void *ctx;

    /* From the socket: */
    uint64_t *counter;
    bool reading, read_all, broken;
    bool told_eof, told_reset;

    /* To the socket: */
    struct tunnel_bytes writing, next;
    uv_write_t write;
    bool heard_eof, heard_reset, shut;
};

static void resume_io_or_close(struct tunnel *t);

static void enable_tcp_reset_on_close(int fd) {
    const struct linger at_once = {.l_onoff = 1};
    (void) setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once); /* best effort */
}

void tunnel_reset_socket(int *fd) {
    if (*fd >= 0) enable_tcp_reset_on_close(*fd);
    fd_close(fd);
}

static void free_if_done(struct tunnel *t) {
    if (t->stream || !t->closed) return;
    t->over(t->ctx, &t->err);
    buf_fini(&t->writing.buf);
    buf_fini(&t->next.buf);
    mem_free(t);
}

static void on_socket_closed(uv_handle_t *h) {
    struct tunnel *t = h->data;
    t->closed = true;
    free_if_done(t);
}

static bool is_closing(const struct tunnel *t) {
    return uv_is_closing((const uv_handle_t *) &t->tcp);
}

static void close_socket(struct tunnel *t, bool reset) {
    int fd;
    if (is_closing(t)) return;
    if (reset && uv_fileno((uv_handle_t *) &t->tcp, &fd) == 0) enable_tcp_reset_on_close(fd);
    uv_close((uv_handle_t *) &t->tcp, on_socket_closed);
}

static void fail_tunnel(struct tunnel *t, int code, const char *why) {
    if (t->stream) bus_fail(t->stream, code, "%s", why);
    close_socket(t, true);
}

void tunnel_set_byte_counter(struct tunnel *t, uint64_t *counter) {
    t->counter = counter;
}

void tunnel_abort(struct tunnel *t) {
    if (t->stream) bus_cancel(t->stream);
    close_socket(t, true);
}

/* --- from the socket -------------------------------------------------------------------------- */

/* Checks for space before every read, because other streams share the connection's queue. */
static void on_alloc(uv_handle_t *h, size_t, uv_buf_t *ret) {
    static char piece[TUNNEL_PIECE]; /* [loop]: each piece is sent before the next is read */
    struct tunnel *t = h->data;
    *ret = uv_buf_init(piece, bus_may_send(t->stream, TUNNEL_MESSAGE) ? sizeof piece : 0);
}

/* libuv reports a hangup after a short read as EOF, without checking for a socket error. */
static bool has_error(const struct tunnel *t) {
    int fd, error = 0;
    return uv_fileno((const uv_handle_t *) &t->tcp, &fd) < 0 ||
           getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}) < 0 || error;
}

static void on_read(uv_stream_t *tcp, ssize_t n, const uv_buf_t *piece) {
    struct tunnel *t = tcp->data;
    if (n > 0) {
        Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
        m.data = (ProtobufCBinaryData){(size_t) n, (uint8_t *) piece->base};
        if (t->counter) *t->counter += (size_t) n;
        int r = bus_send_pb(t->stream, &m.base);
        if (r < 0) fail_tunnel(t, r, "cannot forward data");
    }
    if (n >= 0) return;
    uv_read_stop(tcp);
    t->reading = false;
    if (n == UV_ENOBUFS) return; /* resumed by on_writable() */
    t->read_all = true;
    t->broken |= n != UV_EOF || has_error(t);
    resume_io_or_close(t);
}

static void send_eof(struct tunnel *t) {
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    if (t->told_eof && t->told_reset == t->broken) return;
    m.eof = true;
    m.reset = t->broken;
    int r = bus_send_pb(t->stream, &m.base);
    if (r == -EAGAIN) return;
    if (r < 0) fail_tunnel(t, r, "cannot forward end of file");
    t->told_eof = true;
    t->told_reset = m.reset;
}

static void resume_reading(struct tunnel *t) {
    if (t->read_all)
        send_eof(t);
    else if (!t->reading)
        t->reading = uv_read_start((uv_stream_t *) &t->tcp, on_alloc, on_read) == 0;
}

/* --- to the socket ---------------------------------------------------------------------------- */

static void free_buffer_and_return_credit(struct tunnel *t, struct tunnel_bytes *b) {
    if (t->stream) bus_consumed(t->stream, b->credit);
    buf_fini(&b->buf);
    buf_init(&b->buf, 2 * BUS_WINDOW);
    b->credit = 0;
}

static void on_written(uv_write_t *w, int status) {
    struct tunnel *t = w->handle->data;
    t->broken |= status < 0;
    free_buffer_and_return_credit(t, &t->writing);
    resume_io_or_close(t);
}

static void resume_writing(struct tunnel *t) {
    int fd;
    if (t->writing.buf.len) return;
    if (t->next.buf.len) {
        struct tunnel_bytes empty = t->writing;
        t->writing = t->next;
        t->next = empty;
        uv_buf_t all = uv_buf_init(t->writing.buf.data, (unsigned) t->writing.buf.len);
        if (!t->broken && uv_write(&t->write, (uv_stream_t *) &t->tcp, &all, 1, on_written) == 0)
            return;
        t->broken = true;
        free_buffer_and_return_credit(t, &t->writing);
    }
    if (!t->heard_eof || t->shut) return;
    t->shut = true;
    if (!t->heard_reset && uv_fileno((uv_handle_t *) &t->tcp, &fd) == 0)
        (void) shutdown(fd, SHUT_WR); /* the next read reports errors */
}

static void resume_io_or_close(struct tunnel *t) {
    if (is_closing(t)) return;
    resume_writing(t);
    if (t->stream && !t->heard_reset) resume_reading(t);
    if (!t->told_reset && !(t->shut && (t->told_eof || t->heard_reset))) return;
    if (t->stream) bus_end(t->stream);
    close_socket(t, t->heard_reset);
}

/* --- the stream ------------------------------------------------------------------------------- */

static void handle_peer_reset(struct tunnel *t) {
    t->heard_eof = t->heard_reset = true;
    if (!is_closing(t)) uv_read_stop((uv_stream_t *) &t->tcp);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct tunnel *t = ctx;
    struct arena a;
    if (is_closing(t)) return;
    arena_init(&a, 2 * TUNNEL_MESSAGE);
    const Orlop__PortForwardData *m =
        len <= TUNNEL_MESSAGE ? arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len)
                              : NULL;
    if (!m || (m->data.len && t->heard_eof)) {
        fail_tunnel(t, -EBADMSG, "a message is malformed, too large, or follows end of file");
    } else if (m->data.len && buf_add(&t->next.buf, m->data.data, m->data.len) < 0) {
        fail_tunnel(t, -ENOMEM, "out of memory");
    } else {
        if (m->data.len) bus_stream_hold(s);
        if (m->data.len) t->next.credit += len;
        t->heard_eof |= m->eof;
        if (m->reset) handle_peer_reset(t);
    }
    arena_fini(&a);
    resume_io_or_close(t);
}

/* The peer normally ends the stream after EOF in both directions. An earlier end is a reset. */
static void on_end(void *ctx, struct bus_stream *) {
    struct tunnel *t = ctx;
    if (!t->heard_eof || !t->told_eof) handle_peer_reset(t);
    resume_io_or_close(t);
}

static void on_writable(void *ctx, struct bus_stream *) {
    resume_io_or_close(ctx);
}

static void on_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct tunnel *t = ctx;
    t->stream = NULL;
    t->err = *err;
    close_socket(t, true); /* already closed, unless the stream failed */
    free_if_done(t);
}

struct tunnel *tunnel_new(uv_loop_t *loop, int fd, struct bus_stream *stream, tunnel_over over,
                          void *ctx) {
    static const struct bus_stream_ops ops = {on_data, on_end, on_writable, on_stream_closed};
    struct tunnel *t = mem_alloc(sizeof *t);
    if (!t) return NULL;
    *t = (struct tunnel){.stream = stream, .over = over, .ctx = ctx};
    buf_init(&t->writing.buf, 2 * BUS_WINDOW);
    buf_init(&t->next.buf, 2 * BUS_WINDOW);
    ensure(uv_tcp_init(loop, &t->tcp) == 0); /* creates no socket, so cannot fail */
    t->tcp.data = t;
    bus_stream_accept(stream, &ops, t);
    int r = uv_tcp_open(&t->tcp, fd);
    if (r < 0) fd_close(&fd);
    if (r == 0) (void) uv_tcp_nodelay(&t->tcp, 1); /* a Unix socket has no such option */
    if (r < 0) fail_tunnel(t, r, "cannot set up the socket");
    resume_io_or_close(t);
    return t;
}
