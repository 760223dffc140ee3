// SPDX-License-Identifier: Apache-2.0
/* Each side reads again only after the other has written the data. EOF is propagated; an error closes both sides. */
#include "relay.h"

#include "proto/base/fd.h"
#include "proto/base/mem.h"

struct end {
    uv_tcp_t tcp;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct relay *relay;
    struct end *other;
    char buffer[RELAY_BUFFER]; /* data read from this end */
};

struct relay {
    struct end ends[2];
    uv_connect_t connect;
    unsigned open, finished;
    bool closing;
    void (*on_end)(void *ctx);
    void *ctx;
};

static void on_closed(uv_handle_t *h) {
    struct relay *r = ((struct end *) h->data)->relay;
    if (--r->open) return;
    r->on_end(r->ctx);
    mem_free(r);
}

static void close_relay(struct relay *r) {
    if (r->closing) return;
    r->closing = true;
    for (int i = 0; i < 2; i++) uv_close((uv_handle_t *) &r->ends[i].tcp, on_closed);
}

static void on_alloc(uv_handle_t *h, size_t, uv_buf_t *ret) {
    struct end *e = h->data;
    *ret = uv_buf_init(e->buffer, sizeof e->buffer);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf);

static void on_written(uv_write_t *w, int status) {
    struct end *from = w->data;
    if (from->relay->closing) return;
    if (status < 0 || uv_read_start((uv_stream_t *) &from->tcp, on_alloc, on_read) < 0)
        close_relay(from->relay);
}

static void on_shutdown(uv_shutdown_t *s, int status) {
    struct relay *r = s->data;
    if (status < 0 || ++r->finished == 2) close_relay(r);
}

static void on_read(uv_stream_t *s, ssize_t n, const uv_buf_t *buf) {
    struct end *e = s->data;
    uv_stream_t *to = (uv_stream_t *) &e->other->tcp;
    int r = 0;
    if (n == 0) return; /* EAGAIN */
    (void) uv_read_stop(s);
    if (n > 0) {
        uv_buf_t part = uv_buf_init(buf->base, (unsigned) n);
        r = uv_write(&e->write, to, &part, 1, on_written);
    } else if (n == UV_EOF) {
        r = uv_shutdown(&e->shutdown, to, on_shutdown);
    } else {
        r = (int) n;
    }
    if (r < 0) close_relay(e->relay);
}

static void on_connected(uv_connect_t *c, int status) {
    struct relay *r = c->data;
    if (r->closing) return;
    for (int i = 0; i < 2 && status == 0; i++)
        status = uv_read_start((uv_stream_t *) &r->ends[i].tcp, on_alloc, on_read);
    if (status < 0) close_relay(r);
}

static void init_end(struct relay *r, int i, uv_loop_t *loop) {
    struct end *e = &r->ends[i];
    (void) uv_tcp_init(loop, &e->tcp); /* creates no socket, so cannot fail */
    e->tcp.data = e->write.data = e;
    e->shutdown.data = e->relay = r;
    e->other = &r->ends[!i];
    r->open++;
}

void relay_start(uv_stream_t *listener, int fd, const struct sockaddr_in *to,
                 void (*on_end)(void *ctx), void *ctx) {
    auto_fd int target = fd;
    struct relay *r = mem_zalloc(sizeof *r);
    ensure(r);
    r->on_end = on_end;
    r->ctx = ctx;
    r->connect.data = r;
    for (int i = 0; i < 2; i++) init_end(r, i, listener->loop);
    int e = uv_accept(listener, (uv_stream_t *) &r->ends[0].tcp);
    if (e == 0) e = target < 0 ? target : uv_tcp_open(&r->ends[1].tcp, target);
    if (e == 0) {
        target = -1; /* owned by the handle */
        e = uv_tcp_connect(&r->connect, &r->ends[1].tcp, (const struct sockaddr *) to,
                           on_connected);
    }
    if (e < 0) close_relay(r);
}
