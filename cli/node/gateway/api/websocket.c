// SPDX-License-Identifier: Apache-2.0
/* Bidirectional methods over a WebSocket. The first message is the request. Data travels in binary messages, which
 * the server prefixes with a stream number (except for FLOW_PIPE). Everything else is JSON. */
#include <errno.h>

#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/node/gateway/server/http_rate_limit.h"
#include "cli/output/render.h"
#include "handlers.h"
#include "http_auth.h"
#include "message.h"
#include "reply.h"
#include "ws_frame.h"

enum { INPUT_CHUNK_MAX = 32 << 10, CLOSE_NORMAL = 1000, CLOSE_POLICY_VIOLATION = 1008 };

struct ws_session {
    const struct api_call *what;
    struct ws_frame_reader frames;
    struct ws_frame_message held; /* the part of the current message not yet forwarded */
    bool holds, request_sent, closed;
};

/* --- to the client ---------------------------------------------------------------------------- */

/* A nonzero STREAM is sent as a one-byte prefix. */
static void send_frame(struct call *c, enum ws_frame_kind kind, uint8_t stream, const void *data,
                       size_t len) {
    uint8_t head[WS_FRAME_HEAD_MAX + 1];
    size_t n = ws_frame_encode_header(kind, len + (stream != 0), head);
    if (stream) head[n++] = stream;
    http_write(c->http, head, n);
    http_write(c->http, data, len);
}

/* Takes ownership of J. */
static void send_json(struct call *c, json_t *j) {
    struct buf b;
    buf_init(&b, WS_FRAME_MESSAGE_MAX);
    dump_json(j, &b);
    send_frame(c, WS_FRAME_TEXT, 0, buf_str(&b), b.len);
    buf_fini(&b);
    json_decref(j);
}

static void close_websocket(struct call *c, const struct err *err) {
    struct ws_session *t = c->data;
    unsigned status = err->code ? CLOSE_POLICY_VIOLATION : CLOSE_NORMAL;
    const uint8_t bytes[] = {(uint8_t) (status >> 8), (uint8_t) status};
    if (t->closed) return;
    t->closed = true;
    call_cancel_scheduler_stream(c);
    if (err->code) send_json(c, reply_error_json(err));
    send_frame(c, WS_FRAME_CLOSE, 0, bytes, sizeof bytes);
    http_end(c->http);
}

static void on_exec_output(struct call *c, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, CALL_BYTES);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (!m)
        close_websocket(c, &(struct err){.code = -EBADMSG});
    else if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT)
        send_frame(c, WS_FRAME_BINARY, 1, m->out.data, m->out.len);
    else if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR)
        send_frame(c, WS_FRAME_BINARY, 2, m->err.data, m->err.len);
    else
        send_json(c, render_json_of(&m->base));
    arena_fini(&a);
}

static void on_port_forward_data(struct call *c, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, CALL_BYTES);
    Orlop__PortForwardData *m = arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len);
    if (!m) close_websocket(c, &(struct err){.code = -EBADMSG});
    if (m && m->data.len) send_frame(c, WS_FRAME_BINARY, 0, m->data.data, m->data.len);
    if (m) m->data.len = 0;
    if (m && (m->eof || *m->container)) send_json(c, render_json_of(&m->base));
    arena_fini(&a);
}

/* --- to the scheduler: these return 0, -EAGAIN under backpressure, or another error ----------- */

static int forward_request(struct call *c, struct ws_session *t, struct arena *a, struct err *err) {
    if (t->held.kind != WS_FRAME_TEXT)
        return err_say(err, -EINVAL, "the first message must be the request, as text");
    const ProtobufCMessage *m =
        message_parse_json(t->what->request, t->held.data, t->held.len, a, err);
    if (!m) return err->code;
    t->request_sent = true;
    call_open_scheduler_stream(c, t->what->method, m,
                               t->what->flow == FLOW_PIPE ? on_port_forward_data : on_exec_output,
                               close_websocket);
    return 0;
}

static int forward_json(struct call *c, const struct ws_session *t, struct arena *a,
                        struct err *err) {
    const ProtobufCMessage *m =
        message_parse_json(api_call_input(t->what), t->held.data, t->held.len, a, err);
    return m ? call_send(c, m) : err->code;
}

static int forward_bytes(struct call *c, struct ws_session *t) {
    Orlop__ExecInput typed = ORLOP__EXEC_INPUT__INIT;
    Orlop__PortForwardData piped = ORLOP__PORT_FORWARD_DATA__INIT;
    typed.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    while (t->held.len) {
        size_t n = t->held.len < INPUT_CHUNK_MAX ? t->held.len : INPUT_CHUNK_MAX;
        typed.data = piped.data = (ProtobufCBinaryData){n, (uint8_t *) (uintptr_t) t->held.data};
        int r = call_send(c, t->what->flow == FLOW_PIPE ? &piped.base : &typed.base);
        if (r < 0) return r;
        t->held.data += n;
        t->held.len -= n;
    }
    return 0;
}

static int forward_pending_message(struct call *c, struct ws_session *t, struct err *err) {
    enum ws_frame_kind kind = t->held.kind;
    struct arena a;
    if (kind == WS_FRAME_PING) send_frame(c, WS_FRAME_PONG, 0, t->held.data, t->held.len);
    if (kind == WS_FRAME_CLOSE) close_websocket(c, &(struct err){0});
    if (kind >= WS_FRAME_CLOSE) return 0;
    arena_init(&a, MESSAGE_BYTES);
    int r = !t->request_sent        ? forward_request(c, t, &a, err)
            : kind == WS_FRAME_TEXT ? forward_json(c, t, &a, err)
                                    : forward_bytes(c, t);
    arena_fini(&a);
    return r == -EPIPE ? 0 : r; /* the stream's close callback will follow */
}

/* Returns false if reading from the client must pause or stop. */
static bool forward_input(struct call *c) {
    struct ws_session *t = c->data;
    struct err err = {0};
    struct http_rate_work work;
    int r = 0;
    if (call_is_throttled(c)) return false;
    http_rate_start_cpu_timer(&work, c->group);
    while (!t->closed && (t->holds || (r = ws_frame_next(&t->frames, &t->held)) > 0)) {
        r = forward_pending_message(c, t, &err);
        t->holds = r == -EAGAIN;
        if (r < 0) break;
    }
    if (r < 0 && !t->holds) {
        if (!err.code) (void) err_set(&err, r, "cannot read the WebSocket");
        close_websocket(c, &err);
    }
    http_rate_charge_cpu_timer(&work);
    return !t->holds && !t->closed;
}

static bool on_input(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    struct ws_session *t = c->data;
    if (!n) close_websocket(c, &(struct err){0});
    if (t->closed) return false;
    (void) buf_add(&t->frames.in, data, n); /* ws_frame_next sees its error */
    bool more = forward_input(c);
    http_charge_memory(c->http, t->frames.in.cap + t->frames.message.cap);
    return more;
}

static void on_upstream_writable(struct call *c) {
    if (forward_input(c)) http_resume_input(c->http);
}

static void free_websocket(struct call *c) {
    ws_frame_fini(&((struct ws_session *) c->data)->frames);
}

void websocket_begin(struct call *c, const struct api_call *what, ProtobufCMessage *) {
    char accept[WS_FRAME_ACCEPT_MAX];
    if (!http_auth_list_contains(http_header(c->http, "Upgrade"), "websocket") ||
        !http_auth_list_contains(http_header(c->http, "Sec-WebSocket-Version"), "13") ||
        !ws_frame_accept_key(http_header(c->http, "Sec-WebSocket-Key"), accept)) {
        http_set_header(c->http, "Sec-WebSocket-Version", "13");
        reply_error_with_status(c, 426, -EPROTO, "%s requires a WebSocket", what->name);
        return;
    }
    struct ws_session *t = c->data = need(arena_alloc(&c->arena, sizeof *t));
    t->what = what;
    ws_frame_init(&t->frames);
    c->fini = free_websocket;
    c->writable = on_upstream_writable;
    http_set_header(c->http, "Sec-WebSocket-Accept", accept);
    if (http_auth_list_contains(http_header(c->http, "Sec-WebSocket-Protocol"), "orlop"))
        http_set_header(c->http, "Sec-WebSocket-Protocol", "orlop");
    http_upgrade_websocket(c->http, on_input, call_drained);
}
