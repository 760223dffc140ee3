// SPDX-License-Identifier: Apache-2.0
#include "guest_call.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bus.pb-c.h"
#include "metrics.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/http/http1.h"
#include "proto/model/sandbox.h"
#include "scheduler/session/agents.h"

enum {
    PIECE_BYTES = 12 << 10,
    TEXT_MAX = 4 << 20,
    RESPONSE_MAX = HTTP1_HEAD_MAX + SANDBOX_JOB_RESPONSE_MAX,
    SILENCE_MS = 60000,
};

struct guest_call {
    struct sched *sched;
    struct bus_stream *stream;
    struct timer silence;
    struct buf request, response;
    size_t sent; /* of REQUEST */
    int fd;
    off_t offset, size;
    bool connected;
    guest_call_done *done;
    void *ctx;
    struct guest_call **handle; /* NULL: it was cancelled */
};

static void give_up(void *ctx) {
    bus_cancel(((struct guest_call *) ctx)->stream);
}

/* --- the request --- */

static int send_piece(struct guest_call *c, char *data, size_t len) {
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    m.data = (ProtobufCBinaryData){len, (uint8_t *) data};
    return bus_send_pb(c->stream, &m.base);
}

static int send_text(struct guest_call *c) {
    while (c->sent < c->request.len) {
        const size_t len = MIN(c->request.len - c->sent, (size_t) PIECE_BYTES);
        const int r = send_piece(c, c->request.data + c->sent, len);
        if (r < 0) return r;
        c->sent += len;
    }
    return 0;
}

static int send_file(struct guest_call *c) {
    char data[PIECE_BYTES];
    while (c->offset < c->size) {
        const ssize_t len = pread(c->fd, data, sizeof data, c->offset);
        const int r = len > 0 ? send_piece(c, data, (size_t) len) : -EIO;
        if (r < 0) return r;
        c->offset += len;
    }
    return 0;
}

static void send_request(void *ctx, struct bus_stream *stream) {
    struct guest_call *c = ctx;
    timer_start(&c->silence, c->sched->loop, SILENCE_MS, give_up, c);
    int r = send_text(c);
    if (r == 0) r = send_file(c);
    if (r < 0 && r != -EAGAIN) bus_cancel(stream);
}

/* --- the response --- */

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct guest_call *c = ctx;
    if (!c->connected) {
        c->connected = true;
        send_request(c, stream);
        return;
    }

    SCOPED_ARENA(a, 2 * RESPONSE_MAX);
    const Orlop__PortForwardData *m =
        arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len);
    const bool is_valid =
        m && (!m->data.len || buf_add(&c->response, m->data.data, m->data.len) == 0);
    if (!is_valid || m->eof || m->reset) bus_cancel(stream);
}

static const char *field_or_empty(const struct http1_head *h, const char *name) {
    const char *value = http1_field(h, name);
    return value ? value : "";
}

/* The daemon always gives a length, so a truncated response is recognized. */
static bool parse_response(struct buf *text, struct guest_response *ret) {
    struct http1_head h;
    struct http1_body body;
    const ssize_t head_len = text->len ? http1_parse_head(text->data, text->len, &h) : 0;
    if (head_len <= 0 || http1_body_init(&body, &h, true) < 0 ||
        http1_parse_status(&h, &ret->status) < 0)
        return false;

    ret->error = field_or_empty(&h, SANDBOX_JOB_ERROR_HEADER);
    ret->step = field_or_empty(&h, SANDBOX_JOB_STEP_HEADER);
    ret->body = text->data + head_len;
    ret->len = text->len - (size_t) head_len;
    return (body.state == HTTP1_SIZED || body.state == HTTP1_DONE) && body.left == ret->len;
}

static void free_call(struct guest_call *c) {
    timer_stop(&c->silence);
    buf_fini(&c->request);
    buf_fini(&c->response);
    fd_close(&c->fd);
    mem_free(c);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct guest_call *c = ctx;
    struct guest_response response;
    (void) err;
    if (c->handle) {
        *c->handle = NULL;
        c->done(c->ctx, parse_response(&c->response, &response) ? &response : NULL);
    }
    free_call(c);
}

/* --- starting --- */

static int prepare_request(struct guest_call *c, const struct guest_request *q) {
    struct stat st = {0};
    if (!q->text && ((c->fd = fcntl(q->fd, F_DUPFD_CLOEXEC, 3)) < 0 || fstat(c->fd, &st) < 0))
        return -errno;

    c->size = st.st_size;
    buf_printf(&c->request, "%s %s HTTP/1.1\r\nContent-Length: %ju\r\n\r\n", q->method, q->target,
               q->text ? (uintmax_t) strlen(q->text) : (uintmax_t) c->size);
    if (q->text) buf_puts(&c->request, q->text);
    return buf_error(&c->request);
}

int guest_call_start(struct sched *s, const struct task *t, const struct guest_request *q,
                     guest_call_done *done, void *ctx, struct guest_call **handle) {
    static const struct bus_stream_ops ops = {
        .data = on_data, .writable = send_request, .closed = on_closed};
    Orlop__PortForwardRequest forward = ORLOP__PORT_FORWARD_REQUEST__INIT;
    struct bus_conn *conn = agents_conn(s->agents, t->node->name);
    if (!conn) return -ENOTCONN;
    struct guest_call *c = mem_alloc(sizeof *c);
    if (!c) return -ENOMEM;

    *c = (struct guest_call){.sched = s, .fd = -1, .done = done, .ctx = ctx, .handle = handle};
    buf_init(&c->request, TEXT_MAX);
    buf_init(&c->response, RESPONSE_MAX);
    forward.task = t->id;
    forward.port = SANDBOX_DAEMON_PORT;
    int r = prepare_request(c, q);
    if (r == 0)
        r = bus_request_pb(conn, ORLOP__METHOD__PORT_FORWARD, &forward.base, &ops, c, &c->stream);
    if (r < 0) {
        free_call(c);
        return r;
    }

    timer_start(&c->silence, s->loop, SILENCE_MS, give_up, c);
    *handle = c;
    return 0;
}

void guest_call_cancel(struct guest_call *c) {
    if (!c) return;
    *steal_ptr(&c->handle) = NULL;
    timer_stop(&c->silence);
    bus_cancel(c->stream);
}
