// SPDX-License-Identifier: Apache-2.0
/* An HTTP server that wraps libmicrohttpd. It passes each request to a callback, which responds now or later, in
 * full or as a stream. Event loop only. `gone` is a request's last callback, called exactly once and never from
 * within these functions.
 * Limits: HTTP_HEAD_MAX for headers (431), HTTP_BODY_MAX for a body (413), HTTP_CONNECTIONS_MAX, and HTTP_IDLE_S
 * while reading a request. Unauthenticated clients, all groups together, and the rest each have HTTP_QUEUE_BYTES of
 * unsent output; above that, a client of the group with the most is disconnected.
 * On a public listener (http_ops.strangers), an unauthenticated connection lasts HTTP_UNAUTH_TIMEOUT_S, and the oldest is
 * evicted at HTTP_UNAUTH_MAX. Requests, except those of no group, share HTTP_KEPT_BYTES of memory, enforced like
 * the output limit. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_SERVER_H
#define ORLOP_CLI_GATEWAY_SERVER_SERVER_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/str.h"

enum {
    HTTP_HEAD_MAX = 32 << 10,
    HTTP_BODY_MAX = 1 << 20,
    HTTP_CONNECTIONS_MAX = 2048,
    HTTP_GROUP_MAX = 64, /* a group name, including NUL */
    HTTP_IDLE_S = 120,
    HTTP_UNAUTH_MAX = 256,
    HTTP_UNAUTH_TIMEOUT_S = 30,
    HTTP_QUEUE_BYTES = 32 << 20,
    HTTP_KEPT_BYTES = 128 << 20,
    HTTP_RESPONSE_MAX = 128 << 20, /* one response; may evict queued output, even its own */
};

constexpr uint64_t HTTP_SIZE_UNKNOWN = UINT64_MAX;

struct http_server;
struct http_request;

struct http_ops {
    void (*request)(void *ctx, struct http_request *r);
    /* True if the request is dispatched before its body, which streams without limit (http_set_body_callback). May be NULL. */
    bool (*streams)(const struct http_request *r);
    const char *const (*headers)[2]; /* sent with every response; ends with a NULL name */
    /* The listener is public TCP, where a half-close looks like a disconnect and is treated as one. */
    bool strangers;
    /* Each connection serves one request. The proxy would otherwise reuse it for another client, which would inherit
     * its authentication and its group's limits. */
    bool proxied;
    /* Formats the server's own errors as JSON. NULL: use Docker's format. */
    void (*complain)(struct buf *to, const char *sentence);
};

/* LISTENER is borrowed; another process may reuse it. */
must_use int http_server_new(uv_loop_t *loop, int listener, const struct http_ops *ops, void *ctx,
                             struct http_server **ret, struct err *err);
unsigned http_server_connections(const struct http_server *s);
/* Stops accepting connections. */
void http_server_quiesce(struct http_server *s);

/* The method, and the percent-decoded path without the query. */
const char *http_method(const struct http_request *r);
const char *http_path(const struct http_request *r);
const char *http_uri(const struct http_request *r); /* the path and query as they were sent */
const char *http_query(const struct http_request *r, const char *name); /* NULL: it is not there */
void http_query_values(const struct http_request *r, const char *name, struct strv *ret);
void http_query_all(const struct http_request *r, struct strv *ret); /* each name, then its value */
const char *http_header(const struct http_request *r, const char *name);
void http_header_all(const struct http_request *r, struct strv *ret); /* as http_query_all */
const char *http_body(const struct http_request *r); /* NUL-terminated; "" for none */
size_t http_body_len(const struct http_request *r);

/* Marks the connection as authenticated in GROUP; "" is no group, and has reserved capacity. Returns false if GROUP
 * already has MOST connections. */
must_use bool http_mark_authenticated(struct http_request *r, const char *group, unsigned most);
/* BEARER is an opaque identity of the token that authenticated the connection. */
void http_set_bearer(struct http_request *r, const void *bearer);
bool http_server_has_bearer(const struct http_server *s, const void *bearer);
void http_server_deauthenticate(struct http_server *s,
                                const void *bearer); /* deauthenticates its connections */
const char *http_group(const struct http_request *r);
void http_deauthenticate(struct http_request *r);
void http_deauthenticate_after_response(struct http_request *r);
bool http_is_authenticated(const struct http_request *r);

/* Charges BYTES to R in addition to its body and output. This may disconnect R. */
void http_charge_memory(struct http_request *r, size_t bytes);

/* GONE is called when the request ends for any reason. R is then invalid, and CTX may be freed. */
void http_set_cleanup_callback(struct http_request *r, void (*gone)(void *ctx), void *ctx);
/* Sends a complete response. TAKES BODY's content, also on failure, which sends a 500. TYPE is static. */
void http_respond(struct http_request *r, unsigned status, const char *type, struct buf *body);
/* Streams a response until http_end. DRAINED (may be NULL) is called when all queued output is sent. */
void http_stream(struct http_request *r, unsigned status, const char *type,
                 void (*drained)(void *ctx));
/* The same with a Content-Length, unless SIZE is HTTP_SIZE_UNKNOWN. */
void http_stream_sized(struct http_request *r, unsigned status, const char *type, uint64_t size,
                       void (*drained)(void *ctx));
void http_write(struct http_request *r, const void *data, size_t n);
/* Ends an HTTP chunk of the response after each newline. */
void http_chunk_by_line(struct http_request *r);
size_t http_unsent_bytes(const struct http_request *r); /* unsent bytes */
void http_end(struct http_request *r);
bool http_has_responded(const struct http_request *r); /* a response has started */
/* Before the response starts. The first replaces an earlier value. A header is omitted if memory is short. */
void http_set_header(struct http_request *r, const char *name, const char *value);
void http_add_header(struct http_request *r, const char *name, const char *value);
void http_omit_common_headers(struct http_request *r); /* those of http_ops */
/* Passes a streamed body to TAKE, like INPUT of http_upgrade. Data after the response is discarded. */
void http_set_body_callback(struct http_request *r,
                            bool (*take)(void *ctx, const char *data, size_t n));
/* Aborts the response, so that the client sees it as truncated. */
void http_abort_connection(struct http_request *r);

/* True if the client sent "Connection: Upgrade". */
bool http_wants_upgrade(const struct http_request *r);
/* Responds with 101. INPUT gets the client's data, then (NULL, 0) on a half-close. It returns false to pause until
 * http_resume_input. Output is as for http_stream. */
void http_upgrade(struct http_request *r, const char *type,
                  bool (*input)(void *ctx, const char *data, size_t n), void (*drained)(void *ctx));
/* The same for a WebSocket, whose headers are set. */
void http_upgrade_websocket(struct http_request *r,
                            bool (*input)(void *ctx, const char *data, size_t n),
                            void (*drained)(void *ctx));
void http_resume_input(struct http_request *r); /* resumes paused input */

#endif
