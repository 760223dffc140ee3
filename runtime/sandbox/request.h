// SPDX-License-Identifier: Apache-2.0
/* One HTTP request on a blocking socket, and its response. Calls of the Connect protocol use its JSON encoding. */
#ifndef ORLOP_RUNTIME_SANDBOX_REQUEST_H
#define ORLOP_RUNTIME_SANDBOX_REQUEST_H

#include <jansson.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "proto/http/http1.h"

enum { REQUEST_MESSAGE_MAX = 32 << 20, REQUEST_QUERY_MAX = 8, REQUEST_BUFFER_BYTES = 64 << 10 };
enum { STREAM_KEEPALIVE_MS = 15000 };

enum request_kind { REQUEST_PLAIN, REQUEST_UNARY, REQUEST_STREAM };

struct request {
    int fd;
    enum request_kind kind;
    const char *method, *path;
    struct http1_head head;
    json_t *message; /* of a Connect call */
    char user[256];  /* from basic authentication or the query; "": the default */
    bool responded;

    struct {
        const char *name, *value;
    } query[REQUEST_QUERY_MAX];
    struct http1_body body;
    size_t start, end; /* the unread part of BUFFER */
    char head_text[HTTP1_HEAD_MAX], buffer[REQUEST_BUFFER_BYTES];
};

struct request *request_new(int fd); /* TAKES FD, also on failure */
void request_free(struct request *q);
must_use int request_read_head(struct request *q, struct err *err);
must_use int request_read_json_body(struct request *q, struct err *err);
/* Returns the length of the next part of the body, which is valid until the next call; 0 at its end. */
must_use ssize_t request_read_body_chunk(struct request *q, char **ret, struct err *err);
const char *request_query(const struct request *q, const char *name); /* "": absent */
/* The monotonic time at which the call expires; INT64_MAX: never. */
int64_t request_deadline_ms(const struct request *q);

/* LENGTH -1: the body ends with the connection. */
must_use int response_send_head(struct request *q, unsigned status, const char *type,
                                int64_t length);
/* HEADERS are complete lines. */
must_use int response_send_head_with(struct request *q, unsigned status, const char *type,
                                     int64_t length, const char *headers);
must_use int response_send_json(struct request *q, json_t *value); /* TAKES VALUE */
must_use int response_begin_stream(struct request *q);
void response_send_error(struct request *q, int code, const char *text);

/* These append a frame of a stream. They TAKE VALUE. CODE 0 ends the stream normally. */
void frame_add_json(struct buf *to, json_t *value);
void frame_add_end(struct buf *to, int code, const char *text);
/* The same for the JSON text BEFORE, the base64 of DATA, and AFTER. */
void frame_add_base64(struct buf *to, const char *before, const void *data, size_t n,
                      const char *after);

const char *json_text(const json_t *object, const char *key); /* "": absent */
json_t *json_string_sanitized(const char *name);              /* replaces what is not UTF-8 */
/* Appends what TEXT encodes in base64, with either alphabet. -EINVAL. */
must_use int request_decode_base64(const char *text, struct buf *to);

#endif
