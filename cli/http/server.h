// SPDX-License-Identifier: Apache-2.0
/* cli/http/server.h - HTTP on a socket that listens; only the files behind it know libmicrohttpd.
 *
 * Role     reads whole requests, and gives each to one callback, which answers it now or later: at once, or
 *          piece by piece.
 * Thread   [loop]. `gone` is the last callback of a request, exactly once, and never inside a call of this header.
 * Limits   HTTP_HEAD_MAX for line and headers (431), HTTP_BODY_MAX for a body (413), HTTP_CONNECTIONS_MAX at once,
 *          HTTP_IDLE_S without a byte of what is being asked. HTTP_QUEUE_BYTES wait for clients that do not read,
 *          each for strangers, for all groups, and for the rest: above, one of the group for which most waits is cut off.
 *          Where anybody can connect (http_ops.strangers), a connection that nobody has vouched for lasts HTTP_STRANGER_S,
 *          and the oldest of HTTP_STRANGERS_MAX makes room;
 *          requests keep HTTP_KEPT_BYTES, apart from those of no group: above, the same as for what waits.
 */
#ifndef ORLOP_CLI_HTTP_SERVER_H
#define ORLOP_CLI_HTTP_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <uv.h>

#include "runtime/base/buf.h"
#include "runtime/base/err.h"
#include "runtime/base/str.h"

enum {
    HTTP_HEAD_MAX = 32 << 10,
    HTTP_BODY_MAX = 1 << 20,
    HTTP_CONNECTIONS_MAX = 2048,
    HTTP_GROUP_MAX = 64, /* the name of one, with its NUL */
    HTTP_IDLE_S = 120,
    HTTP_STRANGERS_MAX = 256,
    HTTP_STRANGER_S = 30,
    HTTP_QUEUE_BYTES = 32 << 20,
    HTTP_KEPT_BYTES = 128 << 20,
    HTTP_ANSWER_MAX =
        128 << 20, /* one answer; what is waiting then is cut off, if need be this one */
};

struct http_server;
struct http_request;

struct http_ops {
    void (*request)(void *ctx, struct http_request *r);
    /* It is begun without its body, which comes piece by piece (http_take), however long it is. NULL: none is. */
    bool (*streams)(const char *method, const char *path);
    const char *const (*headers)[2]; /* of every answer; ends with a NULL name */
    /* Anybody can connect, and by TCP, where who has left looks like one that sends no more: both are taken to have left. */
    bool strangers;
    /* Into TO, as JSON: what the server itself refuses. NULL: as Docker has it. */
    void (*complain)(struct buf *to, const char *sentence);
};

/* LISTENER is borrowed: another process may go on with it. */
must_use int http_server_new(uv_loop_t *loop, int listener, const struct http_ops *ops, void *ctx,
                             struct http_server **ret, struct err *err);
unsigned http_server_connections(const struct http_server *s);
/* Nobody new is let in. */
void http_server_quiesce(struct http_server *s);

/* "GET", and the path without its query, both as they came, but for %XX. */
const char *http_method(const struct http_request *r);
const char *http_path(const struct http_request *r);
const char *http_query(const struct http_request *r, const char *name); /* NULL: it is not there */
void http_query_each(const struct http_request *r, const char *name, struct strv *ret);
void http_query_all(const struct http_request *r, struct strv *ret); /* each name, then its value */
const char *http_header(const struct http_request *r, const char *name);
const char *http_body(const struct http_request *r); /* NUL behind it; "" for none */
size_t http_body_len(const struct http_request *r);

/* Its connection is no stranger's any more, but one of at most MOST of GROUP; "": of none, for which room is left. False: there
 * are so many. */
must_use bool http_vouch(struct http_request *r, const char *group, unsigned most);
/* BEARER stands for who has vouched for it, and is only compared. */
void http_set_bearer(struct http_request *r, const void *bearer);
bool http_server_has_bearer(const struct http_server *s, const void *bearer);
void http_server_disown(struct http_server *s, const void *bearer); /* all of its connections */
const char *http_group(const struct http_request *r);               /* of that */
void http_disown(struct http_request *r);
bool http_is_vouched(const struct http_request *r);

/* Beside its body and its output, BYTES are kept for R from now on. It may be cut off for that. */
void http_keeps(struct http_request *r, size_t bytes);

/* GONE is called when the request is over, however it ended. CTX may be freed then, and R is no more. */
void http_on_gone(struct http_request *r, void (*gone)(void *ctx), void *ctx);
/* The whole answer. TAKES what is in BODY, also where it fails: then the client gets a 500. TYPE is static. */
void http_answer(struct http_request *r, unsigned status, const char *type, struct buf *body);
/* An answer that comes piece by piece, until http_end. DRAINED (NULL allowed): the client has taken all of it. */
void http_stream(struct http_request *r, unsigned status, const char *type,
                 void (*drained)(void *ctx));
void http_write(struct http_request *r, const void *data, size_t n);
size_t http_waiting(const struct http_request *r); /* bytes that the client has not taken */
void http_end(struct http_request *r);
bool http_is_answered(const struct http_request *r); /* or has begun to be */
/* Of the answer that is to be given; before it. A few at most. NAME is static. */
void http_set_header(struct http_request *r, const char *name, const char *value);
/* TAKE gets the body of one that streams, as INPUT of http_upgrade gets what comes. What comes behind an answer is
 * passed over. */
void http_take(struct http_request *r, bool (*take)(void *ctx, const char *data, size_t n));
/* There would be more, but it does not come: the client sees that the answer is cut. */
void http_break(struct http_request *r);

/* "Connection: Upgrade": the client wants to speak plainly from now on. */
bool http_wants_upgrade(const struct http_request *r);
/* 101: INPUT gets what the client sends, and nothing (NULL, 0) when it sends no more, which leaves the other direction
 * as it is. It returns false to be called again only after http_more. Output is as for http_stream. */
void http_upgrade(struct http_request *r, const char *type,
                  bool (*input)(void *ctx, const char *data, size_t n), void (*drained)(void *ctx));
/* The same for a WebSocket, whose headers are set. */
void http_upgrade_websocket(struct http_request *r,
                            bool (*input)(void *ctx, const char *data, size_t n),
                            void (*drained)(void *ctx));
void http_more(struct http_request *r);

#endif
