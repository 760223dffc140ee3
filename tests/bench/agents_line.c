// SPDX-License-Identifier: Apache-2.0
#include "agents_line.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/bus/frame.h"

struct line {
    uv_poll_t poll;
    int fd;
    struct tls_contexts contexts;
    struct tls *tls;
    struct wire_bytes rx, plain;
    size_t need;  /* of the frame that has begun */
    size_t taken; /* for which no credit was given back yet */
    uint64_t stream;
    bool open, reading;
    const struct bus_stream_ops *ops;
    void (*opened)(void *ctx);
    void *ctx;
};

static void write_records(struct line *l) {
    struct wire_bytes *out = &l->tls->out;
    while (bytes_left(out)) {
        ssize_t n = send(l->fd, out->p + out->at, bytes_left(out), MSG_NOSIGNAL);
        ensure(n > 0 || errno == EAGAIN);
        if (n < 0) (void) poll(&(struct pollfd){.fd = l->fd, .events = POLLOUT}, 1, -1);
        if (n > 0) out->at += (size_t) n;
    }
    out->at = out->len = 0;
}

/* What is said to one arrival is one send, as in a turn of the bus. */
static void flush(struct line *l) {
    if (l->reading) return;
    do {
        if (bytes_left(&l->plain)) ensure(tls_encrypt_output(l->tls, &l->plain) >= 0);
        write_records(l);
    } while (bytes_left(&l->plain));
    l->plain.at = l->plain.len = 0;
}

/* Where its body goes. */
static uint8_t *put(struct line *l, struct frame f) {
    uint8_t head[FRAME_HEAD_MAX];
    size_t n = frame_head(&f, head);
    uint8_t *at = bytes_append_uninitialized(&l->plain, n + f.len);
    ensure(at);
    return (uint8_t *) memcpy(at, head, n) + n;
}

void line_send(struct line *l, const ProtobufCMessage *m) {
    if (!l->open) return;
    const struct frame f = {.kind = ORLOP__ENVELOPE__KIND__DATA,
                            .stream = l->stream,
                            .len = protobuf_c_message_get_packed_size(m)};
    protobuf_c_message_pack(m, put(l, f));
    flush(l);
}

void line_open(struct line *l) {
    l->stream += l->stream ? 2 : 1;
    l->taken = 0;
    l->open = true;
    (void) put(l, (struct frame){.kind = ORLOP__ENVELOPE__KIND__OPEN,
                                 .stream = l->stream,
                                 .method = ORLOP__METHOD__SESSION});
    l->opened(l->ctx);
    flush(l);
}

static void take_frame(struct line *l, const struct frame *f) {
    if (f->kind == ORLOP__ENVELOPE__KIND__PING)
        (void) put(l, (struct frame){.kind = ORLOP__ENVELOPE__KIND__PONG});
    if (!l->open || f->stream != l->stream) return;
    if (f->kind == ORLOP__ENVELOPE__KIND__ERROR) {
        l->open = false;
        l->ops->closed(l->ctx, NULL, NULL);
    }
    if (f->kind != ORLOP__ENVELOPE__KIND__DATA) return;
    l->ops->data(l->ctx, NULL, f->body, f->len);
    l->taken += f->len;
    if (l->taken < BUS_WINDOW / 4) return;
    (void) put(l, (struct frame){.kind = ORLOP__ENVELOPE__KIND__CREDIT,
                                 .stream = l->stream,
                                 .credit = l->taken});
    l->taken = 0;
}

static void take_frames(struct line *l) {
    struct frame f;
    size_t len;
    for (l->need = 0; bytes_left(&l->rx) >= FRAME_PREFIX; l->need = 0) {
        const uint8_t *at = l->rx.p + l->rx.at;
        ensure(frame_length(at, &len) == 0);
        l->need = FRAME_PREFIX + len;
        if (bytes_left(&l->rx) < l->need) return;
        l->rx.at += l->need;
        ensure(frame_decode(at + FRAME_PREFIX, len, &f) == 0);
        take_frame(l, &f);
    }
}

static void on_readable(uv_poll_t *poll, int status, int) {
    struct line *l = poll->data;
    struct tls *t = l->tls;
    struct err err = {0};
    ensure(status == 0 && bytes_prepare_receive_buffer(&t->in, 0) == 0);
    ssize_t n = recv(l->fd, t->in.p + t->in.len, t->in.cap - t->in.len, 0);
    ensure(n > 0); /* else the scheduler has hung up on a node that reads */
    t->in.len += (size_t) n;
    t->dry = false;
    l->reading = true;
    if (!t->up) ensure(tls_handshake(t, &err) >= 0);
    if (t->up && !l->stream) line_open(l);
    while (t->up && !t->dry) {
        ensure(bytes_prepare_receive_buffer(&l->rx, l->need) == 0 &&
               tls_decrypt_input(t, &l->rx, &err) >= 0);
        take_frames(l);
    }
    l->reading = false;
    flush(l);
}

struct line *line_dial(uv_loop_t *loop, uint16_t port, const struct identity *id,
                       const struct bus_stream_ops *ops, void (*opened)(void *ctx), void *ctx) {
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct line *l = mem_alloc(sizeof *l);
    struct err err = {0};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ensure(l && fd >= 0 && connect(fd, (const struct sockaddr *) &to, sizeof to) == 0);
    ensure(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
    *l = (struct line){.fd = fd, .ops = ops, .opened = opened, .ctx = ctx};
    ensure(tls_contexts_init(&l->contexts, id, NULL) == 0);
    l->tls = tls_new(&l->contexts, false);
    ensure(l->tls && tls_handshake(l->tls, &err) == 0 && uv_poll_init(loop, &l->poll, fd) == 0);
    l->poll.data = l;
    ensure(uv_poll_start(&l->poll, UV_READABLE, on_readable) == 0);
    write_records(l);
    return l;
}
