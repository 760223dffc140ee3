// SPDX-License-Identifier: Apache-2.0
/* Forwards unary, upload and download methods to the scheduler. */
#include <errno.h>

#include "cli/core/cli.h"
#include "handlers.h"
#include "reply.h"

struct relayed {
    const struct api_call *what;
    const ProtobufCMessage *answer;
};

static struct relayed *alloc_relay_state(struct call *c, const struct api_call *what) {
    struct relayed *r = c->data = need(arena_alloc(&c->arena, sizeof *r));
    r->what = what;
    return r;
}

/* A request ID makes retries idempotent. If the client sent none, generate one for the worker's own
 * retries. */
static void set_missing_request_id(struct call *c, ProtobufCMessage *m) {
    for (unsigned i = 0; i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        Orlop__RequestId **at = (void *) ((char *) m + f->offset);
        if (f->descriptor != &orlop__request_id__descriptor || *at) continue;
        *at = call_next_request_id(c);
    }
}

static void send_response(struct call *c) {
    reply_message(c, ((struct relayed *) c->data)->answer);
}

void api_forward_unary(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    set_missing_request_id(c, request);
    call_request_untyped(c, what->method, request, &alloc_relay_state(c, what)->answer);
    call_then(c, send_response);
}

static void store_response(struct call *c, const uint8_t *body, size_t len) {
    struct relayed *r = c->data;
    r->answer = arena_unpack(&c->arena, r->what->answer, body, len);
    call_send_end(c); /* the scheduler needs no more data */
}

static void on_uploaded(struct call *c, const struct err *err) {
    const struct relayed *r = c->data;
    if (err->code)
        call_fail(c, err);
    else if (r->answer)
        reply_message(c, r->answer);
    else
        reply_error_with_status(c, 502, -EBADMSG, "malformed response from the scheduler");
}

void api_forward_upload(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    set_missing_request_id(c, request);
    (void) alloc_relay_state(c, what);
    call_open_scheduler_stream(c, what->method, request, store_response, on_uploaded);
    c->writable(c); /* serve.c has called call_forward_request_body */
}

static void on_download_chunk(struct call *c, const uint8_t *body, size_t len) {
    if (!http_has_responded(c->http)) call_begin_streamed_response(c, "application/octet-stream");
    http_write(c->http, body, len);
}

static void on_downloaded(struct call *c, const struct err *err) {
    if (err->code) {
        call_fail(c, err);
        return;
    }
    on_download_chunk(c, NULL, 0);
    http_end(c->http);
}

void api_forward_download(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    call_open_scheduler_stream(c, what->method, request, on_download_chunk, on_downloaded);
}
