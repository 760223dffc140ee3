// SPDX-License-Identifier: Apache-2.0
/* Parses the framing of untrusted HTTP/1.1 messages (RFC 9112). It allocates nothing, and does no I/O. */
#ifndef ORLOP_PROTO_HTTP_HTTP1_H
#define ORLOP_PROTO_HTTP_HTTP1_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

enum { HTTP1_HEAD_MAX = 16 << 10, HTTP1_FIELDS_MAX = 100 };

struct http1_head {
    char *line; /* the request or status line */
    struct {
        char *name, *value;
    } fields[HTTP1_FIELDS_MAX];
    size_t n_fields;
};

/* Returns the length of the head at DATA, and splits it in place. 0: it is incomplete, and DATA is unchanged.
 * -EMSGSIZE, -EBADMSG. No text in RET has a control character other than a tab. */
must_use ssize_t http1_parse_head(char *data, size_t len, struct http1_head *ret);
const char *http1_field(const struct http1_head *h, const char *name); /* the first; NULL: none */

/* Reads the status code of a response. -EBADMSG. */
must_use int http1_parse_status(const struct http1_head *h, uint32_t *ret);

struct http1_body {
    enum {
        HTTP1_DONE,
        HTTP1_SIZED,
        HTTP1_UNTIL_CLOSE,
        HTTP1_CHUNK_SIZE,
        HTTP1_CHUNK_EXTENSION,
        HTTP1_CHUNK_DATA,
        HTTP1_CHUNK_END,
        HTTP1_TRAILER,
    } state;
    uint64_t left;     /* of the body or the chunk */
    uint32_t line_len; /* of the current line of the framing */
    uint32_t framing;  /* bytes since the last payload */
};

/* A response without a length lasts until the connection closes; such a request has no body. -EBADMSG. */
must_use int http1_body_init(struct http1_body *b, const struct http1_head *h, bool is_response);
/* Returns how many bytes of DATA it has consumed, or -EBADMSG. The last *RET_PAYLOAD of them are payload. It consumes
 * at least one byte, unless LEN is 0 or the body is complete. */
must_use ssize_t http1_body_next(struct http1_body *b, const char *data, size_t len,
                                 size_t *ret_payload);

/* Decodes the escapes and plus signs of a query component in place. False: it would contain NUL. */
bool http1_unescape(char *text);

#endif
