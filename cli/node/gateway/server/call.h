// SPDX-License-Identifier: Apache-2.0
/* A call is one HTTP request and the scheduler requests made for it. A handler sends one or more (call_request), and
 * sets a continuation that runs when all have completed (call_then). A scheduler error goes to the client instead,
 * and the continuation does not run.
 * Event loop only. When the HTTP request ends, the call is freed and its pending requests are cancelled. A call
 * fails with 503 if the partial responses of all calls exceed CALL_BYTES. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_CALL_H
#define ORLOP_CLI_GATEWAY_SERVER_CALL_H

#include <jansson.h>
#include <uv.h>

#include "api.pb-c.h"
#include "cli/client/method_types.h"
#include "cli/docker/schema.h"
#include "endpoint.h"
#include "proto/base/list.h"
#include "proto/bus/bus.h"
#include "proto/codec/arena.h"
#include "proto/identity/token.h"
#include "proto/model/tenant.h"
#include "server.h"

enum {
    CALL_BYTES = 64 << 20,
    CALL_ARENA_MAX = 512 << 20,
    CALL_AHEAD = 64 << 10, /* unsent output above which the scheduler's stream pauses */
};

struct call;

/* The worker's scheduler connection and shared state. */
struct orlop {
    uv_loop_t *loop;
    struct bus_conn *conn;
    struct http_server *server;
    size_t coming;                      /* bytes of partial responses */
    uint8_t id[16];                     /* this worker, in RequestId */
    uint64_t writes;                    /* the last RequestId number */
    bool writers[HTTP_CONNECTIONS_MAX]; /* call_next_request_id: numbers in use */
    int door;                           /* control socket that starts builders (builder.h) */
    bool refuses_harm;           /* false: every request allows its consequences, as Docker would */
    bool of_service;             /* clients are containers or remote, and cannot build */
    unsigned builds;             /* in progress */
    struct list execs, consoles; /* exec.c */
    unsigned followed;           /* detached execs whose exit is awaited */
    struct list readers;         /* events.c: clients of /events */
    json_t *told;                /* recent worker-generated events, or NULL */
    uint64_t n_told;             /* their total number */
    json_t *images;              /* containers.c: a digest -> its `Config`; NULL: none yet */
    /* Sends an error response. NULL: use Docker's format. */
    void (*refuse)(struct call *c, const struct err *err);
};

struct call {
    struct orlop *orlop;
    struct http_request *http;
    char name[ENDPOINT_NAME_MAX]; /* what "*" stands for in the path */
    const char *kind;           /* NAME's object type, for a 404; NULL: use the scheduler's text */
    struct arena arena;         /* holds the responses */
    struct list asks;           /* pending scheduler requests */
    char group[HTTP_GROUP_MAX]; /* rate limit group (http_rate_limit.h) */
    struct list waits;          /* for the rate limit, or for its stream to start */
    struct feed *feed;          /* the open scheduler stream, or NULL */
    void (*writable)(struct call *c); /* optional; called when call_send can accept more */
    struct {
        struct buf waiting;           /* not yet sent to the scheduler */
        struct body_decoder *decoder; /* optional, set by the handler; the call frees it */
        bool raw, eof;
    } up;             /* upload state (call_forward_request_body) */
    json_t *body;     /* the validated request body (call_parse_json_body) */
    json_t *warnings; /* about that body: an array of texts */
    bool *writer;     /* in orlop.writers; NULL: it has not written */
    uint8_t id[16];
    Orlop__RequestId request_id;
    struct removal *removal; /* call_await_app_removal */
    struct {
        bool is; /* send requests with this token and tenant ("": none) */
        uint8_t secret[TOKEN_SECRET_LEN];
        char tenant[TENANT_NAME_MAX];
    } bearer;
    struct err err;
    const Orlop__Consequences *refusal; /* what preceded the last error of a request; may be NULL */
    void (*next)(struct call *c);
    void (*refuse)(struct call *c, const struct err *err); /* replaces orlop.refuse; may be NULL */
    void (*fini)(struct call *c);                          /* frees DATA; NULL allowed */
    void *data;
};

/* Creates a call for HTTP and runs HANDLER. */
void call_begin(struct orlop *o, struct http_request *http, const char *name,
                void (*handler)(struct call *c));

/* Sends REQUEST. *RET receives the response, which lives as long as C. METHOD determines both types (method_types.h). */
#define call_request(c, method, request, ret)                                                      \
    call_request_untyped(c, method, METHOD_REQUEST(method, request), METHOD_RESPONSE(method, ret))
/* The same, but "not found" sets *RET to NULL and continues. */
#define call_request_optional(c, method, request, ret)                                             \
    call_request_optional_untyped(c, method, METHOD_REQUEST(method, request),                      \
                                  METHOD_RESPONSE(method, ret))
/* The same, but any error sets *WHY, sets *RET to NULL and continues. */
#define call_try(c, method, request, ret, why)                                                     \
    call_try_untyped(c, method, METHOD_REQUEST(method, request), METHOD_RESPONSE(method, ret), why)
/* The same three without type checks, for a METHOD that is a variable. */
void call_request_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request,
                          void *ret);
void call_request_optional_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request,
                                   void *ret);
void call_try_untyped(struct call *c, uint32_t method, const ProtobufCMessage *request, void *ret,
                      struct err *why);
void call_then(struct call *c, void (*next)(struct call *c));

/* Runs NEXT once the removed APP has released its networks, volumes and secrets, or after PATIENCE_MS, since an
 * unreachable node could block it forever. */
void call_await_app_removal(struct call *c, const char *app, int64_t patience_ms,
                            void (*next)(struct call *c));
bool call_removal_complete(const struct call *c); /* in NEXT: finished, with no cleanup left */

/* Frees all responses so far; for calls that poll. */
void call_reset_arena(struct call *c);

/* Starts a streamed response. Continue with http_write(c->http, ...) and http_end. */
void call_begin_streamed_response(struct call *c, const char *type);
/* Writes VALUE, which it takes, and then NEWLINE to that response. */
void call_write_json(struct call *c, json_t *value, const char *newline);
/* Opens a scheduler stream; one at a time. MESSAGE gets each message, with backpressure from the client. OVER gets
 * the end, unless call_cancel_scheduler_stream comes first. */
void call_open_scheduler_stream(struct call *c, uint32_t method, const ProtobufCMessage *request,
                                void (*message)(struct call *c, const uint8_t *body, size_t len),
                                void (*over)(struct call *c, const struct err *err));
void call_drained(void *c); /* DRAINED must call this if the handler uses server.h directly */
void call_cancel_scheduler_stream(struct call *c);
/* True if C is rate-limited and must stop reading. `writable` is called when it can retry. */
bool call_is_throttled(struct call *c);
/* Send on the open stream, like bus_send. -EPIPE: no stream is open. */
must_use int call_send(struct call *c, const ProtobufCMessage *m);
must_use int call_send_bytes(struct call *c, const void *data, size_t n);
void call_send_end(struct call *c);
/* Forwards the request body on the stream, unchanged (RAW) or as a program's input. Call before the handler returns.
 * If the stream opens later, `writable` is called then. */
void call_forward_request_body(struct call *c, bool raw);
/* Upgrades the connection to a raw stream, or streams a response if the client did not ask to upgrade. */
void call_upgrade(struct call *c, const char *type,
                  bool (*input)(void *c, const char *data, size_t n));
/* A new request ID, valid until the next one. It makes retries of a write idempotent.
 * A call has one write in flight at a time. */
Orlop__RequestId *call_next_request_id(struct call *c);

/* Sends a JSON response, and takes ownership of BODY. */
void call_respond(struct call *c, unsigned status, json_t *body);
void call_respond_text(struct call *c, unsigned status, const char *type, const char *text);
/* Validates the body (empty means {}); the result lives as long as C. NULL: an error response was sent. */
must_use json_t *call_parse_json_body(struct call *c, const struct schema *members);
/* Copies TEXT into C's arena. */
char *call_strdup(struct call *c, const char *text);
/* Parses `filters`, with KNOWN as in endpoint_parse_filters. NULL: an error response was sent. */
must_use json_t *call_parse_filters(struct call *c, const char *known);
/* Sends the error response {"message": "..."}. */
void call_refuse(struct call *c, unsigned status, const char *fmt, ...) printf_like(3, 4);
/* Sends ERR with the HTTP status for its errno, or aborts a response that has started. */
void call_fail(struct call *c, const struct err *err);

#endif
