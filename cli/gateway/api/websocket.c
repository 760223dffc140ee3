// SPDX-License-Identifier: Apache-2.0
/* Bidirectional methods over a WebSocket. The first message is the request. Data travels in binary messages, which
 * the server prefixes with a stream number (except for FLOW_PIPE). Everything else is JSON. */
#include <errno.h>

#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/gateway/server/http_rate_limit.h"
#include "cli/output/render.h"
#include "handlers.h"
#include "http_auth.h"
#include "message.h"
#include "reply.h"
#include "ws_frame.h"

enum { TALK_PIECE = 32 << 10, CLOSE_WELL = 1000, CLOSE_BADLY = 1008 };

struct talk {
    const struct api_call *what;
    struct ws_frame_reader frames;
    struct ws_frame_message held; /* what Orlop has not taken of it yet */
    bool holds, asked, closed;
};

/* --- downwards --------------------------------------------------------------------------------- */

/* STREAM 0: no byte before the data. */
static void send_frame(struct call *c, enum ws_frame_kind kind, uint8_t stream, const void *data,
                       size_t len) {
    uint8_t head[WS_FRAME_HEAD_MAX + 1];
    size_t n = ws_frame_head(kind, len + (stream != 0), head);
    if (stream) head[n++] = stream;
    http_write(c->http, head, n);
    http_write(c->http, data, len);
}

/* J is taken. */
static void send_json(struct call *c, json_t *j) {
    struct buf b;
    buf_init(&b, WS_FRAME_MESSAGE_MAX);
    dump_json(j, &b);
    send_frame(c, WS_FRAME_TEXT, 0, buf_str(&b), b.len);
    buf_fini(&b);
    json_decref(j);
}

static void close_talk(struct call *c, const struct err *err) {
    struct talk *t = c->data;
    unsigned status = err->code ? CLOSE_BADLY : CLOSE_WELL;
    const uint8_t bytes[] = {(uint8_t) (status >> 8), (uint8_t) status};
    if (t->closed) return;
    t->closed = true;
    call_feed_stop(c);
    if (err->code) send_json(c, reply_error(err));
    send_frame(c, WS_FRAME_CLOSE, 0, bytes, sizeof bytes);
    http_end(c->http);
}

static void on_output(struct call *c, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, CALL_BYTES);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (!m)
        close_talk(c, &(struct err){.code = -EBADMSG});
    else if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_OUT)
        send_frame(c, WS_FRAME_BINARY, 1, m->out.data, m->out.len);
    else if (m->what_case == ORLOP__EXEC_OUTPUT__WHAT_ERR)
        send_frame(c, WS_FRAME_BINARY, 2, m->err.data, m->err.len);
    else
        send_json(c, render_json_of(&m->base));
    arena_fini(&a);
}

static void on_piped(struct call *c, const uint8_t *body, size_t len) {
    struct arena a;
    arena_init(&a, CALL_BYTES);
    Orlop__PortForwardData *m = arena_unpack(&a, &orlop__port_forward_data__descriptor, body, len);
    if (!m) close_talk(c, &(struct err){.code = -EBADMSG});
    if (m && m->data.len) send_frame(c, WS_FRAME_BINARY, 0, m->data.data, m->data.len);
    if (m) m->data.len = 0;
    if (m && (m->eof || *m->container)) send_json(c, render_json_of(&m->base));
    arena_fini(&a);
}

/* --- upwards: 0, -EAGAIN, or another errno with a sentence --------------------------------------- */

static int pass_request(struct call *c, struct talk *t, struct arena *a, struct err *err) {
    if (t->held.kind != WS_FRAME_TEXT)
        return err_say(err, -EINVAL, "the first message must be the request, as text");
    const ProtobufCMessage *m =
        message_of_text(t->what->request, t->held.data, t->held.len, a, err);
    if (!m) return err->code;
    t->asked = true;
    call_feed(c, t->what->method, m, t->what->flow == FLOW_PIPE ? on_piped : on_output, close_talk);
    return 0;
}

static int pass_order(struct call *c, const struct talk *t, struct arena *a, struct err *err) {
    const ProtobufCMessage *m =
        message_of_text(api_call_input(t->what), t->held.data, t->held.len, a, err);
    return m ? call_send(c, m) : err->code;
}

static int pass_bytes(struct call *c, struct talk *t) {
    Orlop__ExecInput typed = ORLOP__EXEC_INPUT__INIT;
    Orlop__PortForwardData piped = ORLOP__PORT_FORWARD_DATA__INIT;
    typed.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    while (t->held.len) {
        size_t n = t->held.len < TALK_PIECE ? t->held.len : TALK_PIECE;
        typed.data = piped.data = (ProtobufCBinaryData){n, (uint8_t *) (uintptr_t) t->held.data};
        int r = call_send(c, t->what->flow == FLOW_PIPE ? &piped.base : &typed.base);
        if (r < 0) return r;
        t->held.data += n;
        t->held.len -= n;
    }
    return 0;
}

static int pass_held(struct call *c, struct talk *t, struct err *err) {
    enum ws_frame_kind kind = t->held.kind;
    struct arena a;
    if (kind == WS_FRAME_PING) send_frame(c, WS_FRAME_PONG, 0, t->held.data, t->held.len);
    if (kind == WS_FRAME_CLOSE) close_talk(c, &(struct err){0});
    if (kind >= WS_FRAME_CLOSE) return 0;
    arena_init(&a, MESSAGE_BYTES);
    int r = !t->asked               ? pass_request(c, t, &a, err)
            : kind == WS_FRAME_TEXT ? pass_order(c, t, &a, err)
                                    : pass_bytes(c, t);
    arena_fini(&a);
    return r == -EPIPE ? 0 : r; /* its end is on the way */
}

/* False: no more is taken now. */
static bool pass_all(struct call *c) {
    struct talk *t = c->data;
    struct err err = {0};
    struct http_rate_work work;
    int r = 0;
    if (call_is_throttled(c)) return false;
    http_rate_begin(&work, c->group);
    while (!t->closed && (t->holds || (r = ws_frame_next(&t->frames, &t->held)) > 0)) {
        r = pass_held(c, t, &err);
        t->holds = r == -EAGAIN;
        if (r < 0) break;
    }
    if (r < 0 && !t->holds) {
        if (!err.code) (void) err_set(&err, r, "cannot read the WebSocket");
        close_talk(c, &err);
    }
    http_rate_end(&work);
    return !t->holds && !t->closed;
}

static bool on_input(void *ctx, const char *data, size_t n) {
    struct call *c = ctx;
    struct talk *t = c->data;
    if (!n) close_talk(c, &(struct err){0});
    if (t->closed) return false;
    (void) buf_add(&t->frames.in, data, n); /* ws_frame_next sees its error */
    bool more = pass_all(c);
    http_charge_memory(c->http, t->frames.in.cap + t->frames.message.cap);
    return more;
}

static void on_talk_room(struct call *c) {
    if (pass_all(c)) http_more(c->http);
}

static void end_talk(struct call *c) {
    ws_frame_fini(&((struct talk *) c->data)->frames);
}

void websocket_begin(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    char accept[WS_FRAME_ACCEPT_MAX];
    (void) request;
    if (!http_auth_lists(http_header(c->http, "Upgrade"), "websocket") ||
        !http_auth_lists(http_header(c->http, "Sec-WebSocket-Version"), "13") ||
        !ws_frame_accept(http_header(c->http, "Sec-WebSocket-Key"), accept)) {
        http_set_header(c->http, "Sec-WebSocket-Version", "13");
        reply_status(c, 426, -EPROTO, "%s requires a WebSocket", what->name);
        return;
    }
    struct talk *t = c->data = need(arena_alloc(&c->arena, sizeof *t));
    t->what = what;
    ws_frame_init(&t->frames);
    c->fini = end_talk;
    c->writable = on_talk_room;
    http_set_header(c->http, "Sec-WebSocket-Accept", accept);
    if (http_auth_lists(http_header(c->http, "Sec-WebSocket-Protocol"), "orlop"))
        http_set_header(c->http, "Sec-WebSocket-Protocol", "orlop");
    http_upgrade_websocket(c->http, on_input, call_drained);
}
