// SPDX-License-Identifier: Apache-2.0
/* JSON responses and errors of the HTTP API. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_API_REPLY_H
#define ORLOP_CLI_GATEWAY_API_REPLY_H

#include "cli/node/gateway/server/call.h"

enum { REPLY_ARENA_BYTES = 128 << 20 }; /* for the scheduler's responses to one request */

/* {"error": {"code": "ENOENT", "message": "..."}} */
json_t *reply_error_json(const struct err *err);
/* Sends ERR with the HTTP status for its errno. call_fail uses this. */
unsigned reply_http_status(int code); /* for a negative errno */
void reply_send_error(struct call *c, const struct err *err);
/* Sends an error with an explicit status. */
void reply_error_with_status(struct call *c, unsigned status, int code, const char *fmt, ...)
    printf_like(4, 5);
/* Sends M, and frees C's arena unless C has a `fini`. */
void reply_message(struct call *c, const ProtobufCMessage *m);
/* BODY, a packed DESC, as JSON. False: it is malformed, or too large. */
must_use bool reply_append_packed_as_json(struct buf *to, const ProtobufCMessageDescriptor *desc,
                                          const void *body, size_t len);
void reply_format_error(struct buf *to, const char *sentence); /* http_ops.complain */

#endif
