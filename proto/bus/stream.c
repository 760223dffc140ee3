// SPDX-License-Identifier: Apache-2.0
/* Streams: flow control, half-close and teardown.
 * Each side may have BUS_WINDOW bytes in flight. A message is sent when the credit covers it or is at least half the
 * window, so any size can be sent once the reader catches up (the credit goes negative). The reader returns credit
 * in quarter windows, so a fully acknowledged sender always has more than half.
 * Credit counts bytes, but a reader handles only FRAMES_PER_TURN frames at a time, so a window of tiny messages
 * could delay other streams for minutes. A PING therefore follows every MESSAGES_PER_PING messages, and its PONG
 * acknowledges them.
 * A stream closes on ERROR, on END in both directions, or with its connection. It leaves the table at once, so late
 * frames are ignored. The next tick calls closed() and frees it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/sanitize.h"
#include "proto/platform/wire_errno.h"

enum { TABLE_MIN = 16, CREDIT_STEP = BUS_WINDOW / 4, ERRNO_MAX = 4095 };

static const size_t NOTHING = SIZE_MAX;

/* --- table ---------------------------------------------------------------------------------- */

/* Ids are dense and of our own or the peer's counting: every second one, so the low bit says
 * nothing. A peer may skip as many as it likes, but does not know where those land that are far apart. */
static size_t bucket_of(const struct table *t, uint64_t id) {
    int bits = __builtin_ctzll(t->cap);
    uint64_t far = (id >> 1 >> bits) * t->salt >> (64 - bits);
    return (size_t) ((id >> 1) ^ (id << 7) ^ far) & (t->cap - 1);
}

struct bus_stream *table_get(const struct table *t, uint64_t id) {
    if (t->cap == 0) return NULL;
    struct bus_stream *s = t->buckets[bucket_of(t, id)];
    while (s && s->id != id) s = s->next;
    return s;
}

static void table_link(struct table *t, struct bus_stream *s) {
    struct bus_stream **at = &t->buckets[bucket_of(t, s->id)];
    s->next = *at;
    *at = s;
}

static int table_grow(struct table *t, uint64_t salt) {
    struct table bigger = {.cap = t->cap ? t->cap * 2 : TABLE_MIN, .n = t->n, .salt = salt | 1};
    bigger.buckets = mem_array(bigger.cap, sizeof *bigger.buckets);
    if (!bigger.buckets) return -ENOMEM;
    for (size_t i = 0; i < t->cap; i++)
        for (struct bus_stream *s = t->buckets[i], *next; s; s = next) {
            next = s->next;
            table_link(&bigger, s);
        }
    mem_free(t->buckets);
    *t = bigger;
    return 0;
}

static int table_add(struct table *t, struct bus_stream *s) {
    int r = t->n < t->cap ? 0 : table_grow(t, s->conn->bus->mailbox.salt);
    if (r < 0) return r;
    table_link(t, s);
    t->n++;
    return 0;
}

static void table_del(struct table *t, struct bus_stream *s) {
    struct bus_stream **at = &t->buckets[bucket_of(t, s->id)];
    while (*at != s) at = &(*at)->next;
    *at = s->next;
    t->n--;
}

/* --- life ----------------------------------------------------------------------------------- */

static struct bus_stream *stream_new(struct bus_conn *c, uint64_t id, bool ours) {
    struct bus_stream *s = mem_zalloc(sizeof *s);
    if (!s) return NULL;
    c->silent = 0; /* from now on somebody waits */
    s->conn = c;
    s->id = id;
    s->ours = ours;
    s->credit = BUS_WINDOW;
    s->want = NOTHING;
    if (table_add(&c->streams, s) < 0) {
        mem_free(s);
        return NULL;
    }
    peer__update_stream_count(c);
    return s;
}

static void stream_free(struct bus_stream *s) {
    if (s->freed) s->freed(s->freed_ctx);
    relay__fini(s);
    mem_free(s);
}

void bus_stream_on_free(struct bus_stream *s, void (*freed)(void *ctx), void *ctx) {
    ensure(!s->freed);
    s->freed = freed;
    s->freed_ctx = ctx;
}

void stream__finish(struct bus_stream *s, int code, const char *text) {
    if (s->over) return;
    s->over = true;
    s->conn->urgent -= s->urgent;
    s->err.code = code;
    snprintf(s->err.text, sizeof s->err.text, "%s", text);
    table_del(&s->conn->streams, s);
    peer__update_stream_count(s->conn);
    list_del(&s->link);
    list_add_tail(&s->conn->over, &s->link);
    conn__ready(s->conn);
    if (s->relayed) relay__over(s);
}

static void finish_if_ended(struct bus_stream *s) {
    if (s->local_end && s->remote_end) stream__finish(s, 0, "");
}

void stream__break_all(struct bus_conn *c, const char *why) {
    for (size_t i = 0; i < c->streams.cap; i++)
        while (c->streams.buckets[i]) stream__finish(c->streams.buckets[i], -ECONNRESET, why);
}

void stream__run_over(struct bus_conn *c) {
    while (!list_empty(&c->over)) {
        struct bus_stream *s = list_entry(c->over.next, struct bus_stream, link);
        list_del(&s->link);
        if (s->ops && s->ops->closed) s->ops->closed(s->ctx, s, &s->err);
        stream_free(s);
    }
    if (c->streams.n == 0 && c->streams.cap > TABLE_MIN) {
        mem_free(c->streams.buckets);
        c->streams = (struct table){0};
    }
}

/* --- sending -------------------------------------------------------------------------------- */

static bool may_send(const struct bus_stream *s, size_t len) {
    size_t enough = len < BUS_WINDOW / 2 ? len : BUS_WINDOW / 2;
    return s->credit >= (int64_t) enough;
}

static bool has_room(const struct bus_stream *s) {
    return s->urgent || wire_queued(s->conn->wire) < QUEUE_SOFT;
}

/* A short first message to who has asked is often the whole answer: others that keep the queue full do not make it fail. */
static bool is_answer(const struct bus_stream *s, size_t len) {
    return !s->ours && !s->read_by && len <= ANSWER_LARGE &&
           queues__can_queue_response(s->conn, len);
}

static bool is_ahead(const struct bus_stream *s) {
    const struct bus_conn *c = s->conn;
    return !s->urgent && c->pings - c->pongs >= PINGS_AHEAD && s->read_by > c->pongs;
}

static void wait_for_room(struct bus_stream *s) {
    list_del(&s->link);
    if (s->urgent)
        list_add_head(&s->conn->blocked, &s->link);
    else
        list_add_tail(&s->conn->blocked, &s->link);
}

/* 0 when a message of LEN may be queued now. */
static int admit(struct bus_stream *s, size_t len) {
    if (s->over || s->local_end) return -EPIPE;
    if (len > BUS_FRAME_MAX) return -EFBIG;
    if (may_send(s, len) && (has_room(s) || is_answer(s, len)) && !is_ahead(s)) return 0;
    s->want = len;
    if (may_send(s, len)) wait_for_room(s); /* else CREDIT brings it there */
    return -EAGAIN;
}

bool bus_may_send(struct bus_stream *s, size_t len) {
    return admit(s, len) != -EAGAIN;
}

static uint8_t *put_data(struct bus_stream *s, size_t len, bool control) {
    struct frame f = {.kind = ORLOP__ENVELOPE__KIND__DATA, .stream = s->id, .len = len};
    if (++s->conn->messages % MESSAGES_PER_PING == 0) conn__ping(s->conn);
    uint8_t *p = conn__put(s->conn, &f, control);
    if (!p) return NULL;
    s->read_by = s->conn->pings + 1;
    s->credit -= (int64_t) len;
    s->want = NOTHING;
    return p;
}

int stream__send(struct bus_stream *s, const void *body, size_t len) {
    int r = admit(s, len);
    if (r < 0) return r;
    uint8_t *p = put_data(s, len, false);
    if (!p) return -ENOMEM;
    if (len) memcpy(p, body, len);
    return 0;
}

int bus_send(struct bus_stream *s, const void *body, size_t len) {
    ensure(!s->relayed);
    return stream__send(s, body, len);
}

static void pack(const ProtobufCMessage *m, uint8_t *to) {
    (void) sanitize_strings(m->descriptor, to, protobuf_c_message_pack(m, to));
}

int bus_send_pb(struct bus_stream *s, const ProtobufCMessage *m) {
    ensure(!s->relayed);
    size_t len = protobuf_c_message_get_packed_size(m);
    int r = admit(s, len);
    if (r < 0) return r;
    uint8_t *p = put_data(s, len, false);
    if (!p) return -ENOMEM;
    pack(m, p);
    return 0;
}

void bus_end(struct bus_stream *s) {
    if (s->over || s->local_end) return;
    s->local_end = true;
    s->want = NOTHING;
    list_del(&s->link);
    conn__put_control(s->conn,
                      &(struct frame){.kind = ORLOP__ENVELOPE__KIND__END, .stream = s->id});
    finish_if_ended(s);
}

void stream__refuse(struct bus_conn *c, uint64_t id, int code, const char *text) {
    struct frame f = {.kind = ORLOP__ENVELOPE__KIND__ERROR,
                      .stream = id,
                      .error = errno_to_wire(code < 0 ? -code : code),
                      .text = text,
                      .text_len = strlen(text)};
    conn__put_control(c, &f);
}

void stream__fail(struct bus_stream *s, int code, const char *text) {
    if (s->over) return;
    stream__refuse(s->conn, s->id, code, text);
    stream__finish(s, code < 0 ? code : -code, text);
}

void bus_fail(struct bus_stream *s, int code, const char *fmt, ...) {
    char text[ERR_TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    ensure(code != 0);
    stream__fail(s, code, text);
}

bool bus_has_failed(const struct bus_stream *s) {
    return s->err.code != 0;
}

void bus_cancel(struct bus_stream *s) {
    stream__fail(s, -ECANCELED, "cancelled");
}

/* An answer never waits. CONTROL_MAX stops further requests, but not the answers to those that were taken before. */
void bus_respond_pb(struct bus_stream *s, const ProtobufCMessage *m) {
    if (s->over || s->local_end) return;
    size_t len = protobuf_c_message_get_packed_size(m);
    if (len > BUS_FRAME_MAX) {
        bus_fail(s, -EFBIG, "the response has %zu bytes; the limit is %d", len, BUS_FRAME_MAX);
        return;
    }
    if (!queues__can_queue_response(s->conn, len)) {
        bus_fail(s, -EAGAIN, "too many unread responses; retry");
        return;
    }
    uint8_t *p = put_data(s, len, true);
    if (!p) {
        bus_fail(s, -ENOMEM, "out of memory for the response");
        return;
    }
    pack(m, p);
    bus_end(s);
}

void stream__run_blocked(struct bus_conn *c) {
    while (c->state == CONN_UP && !list_empty(&c->blocked)) {
        struct bus_stream *s = list_entry(c->blocked.next, struct bus_stream, link);
        if (!has_room(s)) return;
        list_del(&s->link);
        if (is_ahead(s)) {
            list_add_tail(&c->ahead, &s->link);
            continue;
        }
        s->want = NOTHING;
        if (s->relayed)
            relay__writable(s);
        else if (s->ops && s->ops->writable)
            s->ops->writable(s->ctx, s);
    }
}

/* --- opening -------------------------------------------------------------------------------- */

static int open_stream(struct bus_conn *c, uint32_t method, size_t len, struct bus_stream **ret,
                       uint8_t **ret_body) {
    if (c->state != CONN_UP) return -ENOTCONN;
    if (len > BUS_FRAME_MAX) return -EFBIG;
    if (c->streams.n >= BUS_STREAMS_MAX) return -EMFILE;
    if (wire_queued(c->wire) >= QUEUE_HARD || !queues__can_queue_request(c, len)) return -ENOBUFS;
    struct bus_stream *s = stream_new(c, c->next_id, true);
    if (!s) return -ENOMEM;
    struct frame f = {
        .kind = ORLOP__ENVELOPE__KIND__OPEN, .stream = s->id, .method = method, .len = len};
    *ret_body = conn__put(c, &f, false);
    if (!*ret_body) {
        table_del(&c->streams, s);
        peer__update_stream_count(c);
        stream_free(s);
        return -ENOMEM;
    }
    c->next_id += 2;
    *ret = s;
    return 0;
}

int bus_request(struct bus_conn *c, uint32_t method, const void *body, size_t len,
                const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    uint8_t *p;
    int r = open_stream(c, method, len, ret, &p);
    if (r < 0) return r;
    if (len) memcpy(p, body, len);
    bus_stream_accept(*ret, ops, ctx);
    return 0;
}

int bus_request_pb(struct bus_conn *c, uint32_t method, const ProtobufCMessage *m,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    uint8_t *p;
    int r = open_stream(c, method, protobuf_c_message_get_packed_size(m), ret, &p);
    if (r < 0) return r;
    protobuf_c_message_pack(m, p);
    bus_stream_accept(*ret, ops, ctx);
    return 0;
}

void bus_stream_accept(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    ensure(ops && !s->relayed);
    s->ops = ops;
    s->ctx = ctx;
}

void bus_stream_urgent(struct bus_stream *s) {
    s->conn->urgent += !s->urgent && !s->over;
    s->urgent = true;
}

struct bus_conn *bus_stream_conn(struct bus_stream *s) {
    return s->conn;
}

/* --- what comes ----------------------------------------------------------------------------- */

static void on_open(struct bus_conn *c, const struct frame *f) {
    bool peers = (f->stream & 1) != (c->next_id & 1);
    if (!peers || f->stream == 0 || f->stream <= c->peer_id) {
        conn__break(c, -EPROTO, "the peer opened stream %llu out of order",
                    (unsigned long long) f->stream);
        return;
    }
    c->peer_id = f->stream;
    if (!peer__may_open_stream(c)) {
        stream__refuse(c, f->stream, EMFILE, "too many requests are open at once");
        return;
    }
    if (!c->ops->request) {
        stream__refuse(c, f->stream, ENOSYS, "this connection does not accept requests");
        return;
    }
    struct bus_stream *s = stream_new(c, f->stream, false);
    if (!s) {
        stream__refuse(c, f->stream, ENOMEM, "out of memory for a stream");
        return;
    }
    c->ops->request(c->ctx, c, s, f->method, f->body, f->len);
    if (!s->ops && !s->relayed && !s->local_end) stream__fail(s, -ENOSYS, "unknown method");
}

static void on_data(struct bus_stream *s, const struct frame *f) {
    bool fits = s->outstanding <= BUS_WINDOW / 2 || s->outstanding + f->len <= BUS_WINDOW;
    if (!fits || s->remote_end) {
        conn__break(s->conn, -EPROTO,
                    fits ? "the peer sent data after ending the stream"
                         : "the peer sent data beyond the flow control window");
        return;
    }
    s->outstanding += f->len;
    if (s->relayed) {
        relay__data(s, f->body, f->len);
        return;
    }
    s->held = false;
    if (s->ops && s->ops->data) s->ops->data(s->ctx, s, f->body, f->len);
    if (!s->held) stream__consume(s, f->len);
}

static void on_credit(struct bus_stream *s, uint64_t n) {
    if (n > 2 * (uint64_t) BUS_FRAME_MAX || s->credit + (int64_t) n > BUS_WINDOW) {
        conn__break(s->conn, -EPROTO, "the peer granted credit above the flow control window");
        return;
    }
    s->credit += (int64_t) n;
    if (s->want == NOTHING || !may_send(s, s->want) || !list_empty(&s->link)) return;
    wait_for_room(s);
    conn__ready(s->conn);
}

/* Who opened the stream and asks for no more than the answer need not end its own direction. */
static void on_end(struct bus_stream *s) {
    if (s->remote_end) {
        conn__break(s->conn, -EPROTO, "the peer ended a stream twice");
        return;
    }
    s->remote_end = true;
    if (s->relayed)
        relay__end(s);
    else if (s->ops && s->ops->end)
        s->ops->end(s->ctx, s);
    else if (s->ours)
        bus_end(s);
    finish_if_ended(s);
}

/* A sentence from outside: one line of text or nothing. */
static void copy_text(char out[static ERR_TEXT_MAX], const struct frame *f) {
    size_t n = f->text_len < ERR_TEXT_MAX - 1 ? f->text_len : ERR_TEXT_MAX - 1;
    while (n > 0 && !str_is_utf8(f->text, n))
        n--; /* at most three bytes of a cut character, or all */
    memcpy(out, f->text, n);
    out[n] = 0;
    for (char *p = out; *p; p++)
        if ((unsigned char) *p < 0x20 || *p == 0x7f) *p = ' ';
}

static void on_error(struct bus_stream *s, const struct frame *f) {
    char text[ERR_TEXT_MAX];
    copy_text(text, f);
    int code = f->error > 0 && f->error <= ERRNO_MAX ? -errno_from_wire(f->error) : -EREMOTEIO;
    stream__finish(s, code, text);
}

void stream__frame(struct bus_conn *c, const struct frame *f) {
    if (f->kind == ORLOP__ENVELOPE__KIND__OPEN) {
        on_open(c, f);
        return;
    }
    struct bus_stream *s = table_get(&c->streams, f->stream);
    if (!s) {
        bool peers = (f->stream & 1) != (c->next_id & 1);
        bool past = f->stream != 0 && (peers ? f->stream <= c->peer_id : f->stream < c->next_id);
        if (!past)
            conn__break(c, -EPROTO, "the peer sent a frame for a stream that was never opened");
        return; /* else: it was under way when the stream ended */
    }
    switch (f->kind) {
    case ORLOP__ENVELOPE__KIND__DATA:
        on_data(s, f);
        break;
    case ORLOP__ENVELOPE__KIND__CREDIT:
        on_credit(s, f->credit);
        break;
    case ORLOP__ENVELOPE__KIND__END:
        on_end(s);
        break;
    case ORLOP__ENVELOPE__KIND__ERROR:
        on_error(s, f);
        break;
    default:
        conn__break(c, -EPROTO, "the peer sent a frame of unknown kind %u", f->kind);
    }
}

void stream__consume(struct bus_stream *s, size_t n) {
    s->owed += n;
    ensure(s->owed <= s->outstanding);
    if (s->owed < CREDIT_STEP || s->over || s->remote_end) return;
    struct frame f = {.kind = ORLOP__ENVELOPE__KIND__CREDIT, .stream = s->id, .credit = s->owed};
    s->outstanding -= s->owed;
    s->owed = 0;
    conn__put_control(s->conn, &f);
}

void bus_stream_hold(struct bus_stream *s) {
    s->held = true;
}

void bus_consumed(struct bus_stream *s, size_t n) {
    stream__consume(s, n);
}
