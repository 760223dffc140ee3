// SPDX-License-Identifier: Apache-2.0
/* Sends response streams as server-sent events. JSON is several times larger than protobuf, so pending messages stay
 * packed, bounded by each stream's flow-control window. */
#include <errno.h>

#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/node/gateway/server/http_rate_limit.h"
#include "handlers.h"
#include "proto/base/timer.h"
#include "reply.h"

enum {
    SSE_BEGIN_MS = 500, /* an error within this time is reported as an HTTP status */
    SSE_HEARTBEAT_MS = 10000,
};

struct sse {
    struct call *call;
    const ProtobufCMessageDescriptor *answer;
    struct timer heartbeat;
    struct buf waiting; /* pending messages, each prefixed with its length */
    struct err end;
    bool over, ended;
};

static void on_sse_drained(void *ctx);

static void send_headers_once(struct sse *s) {
    if (!http_has_responded(s->call->http))
        http_stream(s->call->http, 200, "text/event-stream", on_sse_drained);
}

/* Frees B. */
static void write_event(struct sse *s, struct buf *b, bool whole) {
    buf_puts(b, "\n\n");
    if (!whole || buf_error(b))
        http_abort_connection(s->call->http);
    else
        http_write(s->call->http, b->data, b->len);
    buf_fini(b);
}

static void write_message(struct sse *s, const void *body, size_t len) {
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    buf_puts(&b, "data: ");
    write_event(s, &b, reply_append_packed_as_json(&b, s->answer, body, len));
}

static void write_end(struct sse *s) {
    json_auto_t *data = s->end.code ? reply_error_json(&s->end) : need(json_object());
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    buf_printf(&b, "event: %s\ndata: ", s->end.code ? "error" : "end");
    dump_json(data, &b);
    write_event(s, &b, true);
}

static void flush_pending_events(struct sse *s) {
    size_t at = 0, len;
    for (; at < s->waiting.len && http_unsent_bytes(s->call->http) <= CALL_AHEAD;
         at += sizeof len + len) {
        memcpy(&len, s->waiting.data + at, sizeof len);
        write_message(s, s->waiting.data + at + sizeof len, len);
    }
    if (at) buf_consume(&s->waiting, at);
    if (!s->waiting.len) buf_fini(&s->waiting); /* usually only the initial burst is large */
    http_charge_memory(s->call->http, s->waiting.cap);
    if (s->waiting.len || !s->over || s->ended) return;
    s->ended = true;
    write_end(s);
    http_end(s->call->http);
}

static void on_sse_drained(void *ctx) {
    struct call *c = ctx;
    struct sse *s = c->data;
    struct http_rate_work work;
    http_rate_start_cpu_timer(&work, c->group);
    flush_pending_events(s);
    http_rate_charge_cpu_timer(&work);
    if (!s->waiting.len) call_drained(c);
}

static void on_sse_message(struct call *c, const uint8_t *body, size_t len) {
    struct sse *s = c->data;
    send_headers_once(s);
    (void) buf_add(&s->waiting, &len, sizeof len);
    if (buf_add(&s->waiting, body, len) == 0) {
        flush_pending_events(s);
        return;
    }
    buf_reset(&s->waiting);
    call_cancel_scheduler_stream(c);
    http_abort_connection(c->http);
}

static void on_sse_closed(struct call *c, const struct err *err) {
    struct sse *s = c->data;
    timer_stop(&s->heartbeat);
    if (err->code && !http_has_responded(c->http)) {
        call_fail(c, err);
        return;
    }
    if (err->code == -ENOKEY) http_deauthenticate(c->http);
    send_headers_once(s);
    s->over = true;
    s->end = *err;
    flush_pending_events(s);
}

/* Heartbeats keep proxies from closing an idle stream, and let the client detect a dead one. */
static void on_heartbeat(void *ctx) {
    static const char comment[] = ": \n\n";
    struct sse *s = ctx;
    send_headers_once(s);
    if (!http_unsent_bytes(s->call->http)) http_write(s->call->http, comment, strlen(comment));
}

static void free_sse_state(struct call *c) {
    struct sse *s = c->data;
    timer_stop(&s->heartbeat);
    buf_fini(&s->waiting);
    mem_free(s);
}

void sse_begin(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    struct sse *s = c->data = need(mem_zalloc(sizeof *s));
    s->call = c;
    s->answer = what->answer;
    buf_init(&s->waiting, CALL_BYTES);
    c->fini = free_sse_state;
    timer_repeat(&s->heartbeat, c->orlop->loop, SSE_BEGIN_MS, SSE_HEARTBEAT_MS, on_heartbeat, s);
    call_open_scheduler_stream(c, what->method, request, on_sse_message, on_sse_closed);
}
