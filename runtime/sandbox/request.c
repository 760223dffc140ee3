// SPDX-License-Identifier: Apache-2.0
#include "request.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { FRAME_HEAD = 5, FRAME_END = 2 };

/* orlop-guest is static and has no OpenSSL, so it cannot use proto/codec/base64.h. */
static const char base64_digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* --- encodings --- */

const char *json_text(const json_t *object, const char *key) {
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

json_t *json_string_sanitized(const char *name) {
    json_t *valid = json_string(name);
    auto_free char *copy = valid ? NULL : mem_strdup(name);
    if (copy) str_make_printable(copy, "");
    return valid ? valid : json_string(copy);
}

int request_decode_base64(const char *text, struct buf *to) {
    uint32_t bits = 0, n_bits = 0;
    for (; *text && *text != '='; text++) {
        const char *digit = strchr(base64_digits, *text == '-' ? '+' : *text == '_' ? '/' : *text);
        if (!digit) return -EINVAL;
        bits = bits << 6 | (uint32_t) (digit - base64_digits);
        if ((n_bits += 6) >= 8) buf_putc(to, (char) (bits >> (n_bits -= 8)));
    }
    return buf_error(to);
}

static void append_base64(const uint8_t *data, size_t n, struct buf *to) {
    char text[4096];
    size_t len = 0;
    for (size_t i = 0; i < n; i += 3) {
        const uint32_t bits = (uint32_t) data[i] << 16 |
                              (i + 1 < n ? (uint32_t) data[i + 1] << 8 : 0) |
                              (i + 2 < n ? data[i + 2] : 0);
        for (size_t k = 0; k < 4; k++) text[len + k] = base64_digits[bits >> (18 - 6 * k) & 63];
        if (i + 3 > n) memset(text + len + 1 + n - i, '=', i + 3 - n);
        len += 4;
        if (len < sizeof text && i + 3 < n) continue;
        buf_add(to, text, len);
        len = 0;
    }
}

/* --- the request --- */

struct request *request_new(int fd) {
    struct request *q = mem_alloc(sizeof *q); /* the buffers stay untouched until they are used */
    if (!q) {
        fd_close(&fd);
        return NULL;
    }
    memset(q, 0, offsetof(struct request, head_text));
    q->fd = fd;
    return q;
}

void request_free(struct request *q) {
    fd_close(&q->fd);
    json_decref(q->message);
    mem_free(q);
}

static int parse_target(struct request *q, char *target) {
    q->path = strsep(&target, "?");
    for (size_t i = 0; target && i < REQUEST_QUERY_MAX; i++) {
        char *value = strsep(&target, "&");
        q->query[i].name = strsep(&value, "=");
        q->query[i].value = value ? value : "";
        if (value && !http1_unescape(value)) return -EINVAL;
    }
    return 0;
}

static int parse_user(struct request *q) {
    const char *basic = http1_field(&q->head, "Authorization");
    struct buf name;
    buf_init(&name, sizeof q->user - 1);
    int r = buf_puts(&name, request_query(q, "username"));
    if (!name.len && basic && str_starts(basic, "Basic "))
        r = request_decode_base64(basic + 6, &name);
    snprintf(q->user, sizeof q->user, "%.*s", (int) strcspn(buf_str(&name), ":"), buf_str(&name));
    buf_fini(&name);
    return r;
}

int request_read_head(struct request *q, struct err *err) {
    size_t len = 0;
    ssize_t head_len = 0;
    while (head_len == 0) {
        const ssize_t n = read(q->fd, q->head_text + len, sizeof q->head_text - len);
        if (n <= 0) return -EPIPE;
        len += (size_t) n;
        head_len = http1_parse_head(q->head_text, len, &q->head);
    }
    if (head_len < 0) return err_say(err, -EINVAL, "the request's head is malformed or too large");
    q->end = len - (size_t) head_len;
    memcpy(q->buffer, q->head_text + head_len, q->end);
    char *rest = q->head.line;
    q->method = strsep(&rest, " ");
    char *target = strsep(&rest, " ");
    if (!target || parse_target(q, target) < 0 || parse_user(q) < 0 ||
        http1_body_init(&q->body, &q->head, false) < 0)
        return err_say(err, -EINVAL, "malformed request");
    return 0;
}

const char *request_query(const struct request *q, const char *name) {
    for (size_t i = 0; i < REQUEST_QUERY_MAX && q->query[i].name; i++)
        if (str_eq(q->query[i].name, name)) return q->query[i].value;
    return "";
}

ssize_t request_read_body_chunk(struct request *q, char **ret, struct err *err) {
    size_t payload = 0;
    while (!payload && q->body.state != HTTP1_DONE) {
        if (q->start == q->end) {
            const ssize_t n = read(q->fd, q->buffer, sizeof q->buffer);
            if (n <= 0) return err_say(err, -EINVAL, "the request's body is truncated");
            q->start = 0;
            q->end = (size_t) n;
        }
        const ssize_t used =
            http1_body_next(&q->body, q->buffer + q->start, q->end - q->start, &payload);
        if (used < 0) return err_say(err, -EINVAL, "the request's body is malformed");
        q->start += (size_t) used;
    }
    *ret = q->buffer + q->start - payload;
    return (ssize_t) payload;
}

static int parse_message(struct request *q, const struct buf *text, struct err *err) {
    const size_t skip = q->kind == REQUEST_STREAM ? FRAME_HEAD : 0;
    if (text->len < skip || (skip && *text->data))
        return err_say(err, -EINVAL, "the request must be one uncompressed frame");
    q->message =
        text->len > skip ? json_loadb(text->data + skip, text->len - skip, 0, NULL) : json_object();
    return json_is_object(q->message)
               ? 0
               : err_say(err, -EINVAL, "the request must be a JSON object without NUL characters");
}

int request_read_json_body(struct request *q, struct err *err) {
    struct buf text;
    char *data;
    ssize_t n;
    buf_init(&text, REQUEST_MESSAGE_MAX);
    while ((n = request_read_body_chunk(q, &data, err)) > 0 &&
           buf_add(&text, data, (size_t) n) == 0) {
    }
    int r = n < 0   ? (int) n
            : n > 0 ? err_say(err, -EINVAL, "a request can have at most %d MiB",
                              REQUEST_MESSAGE_MAX >> 20)
                    : parse_message(q, &text, err);
    buf_fini(&text);
    return r;
}

int64_t request_deadline_ms(const struct request *q) {
    const char *text = http1_field(&q->head, "Connect-Timeout-Ms");
    uint64_t ms;
    return text && str_to_u64(text, INT64_MAX / 2, &ms) == 0 && ms ? clock_mono_ms() + (int64_t) ms
                                                                   : INT64_MAX;
}

/* --- the response --- */

static void add_head(struct buf *to, unsigned status, const char *type, int64_t length,
                     const char *headers) {
    buf_printf(to, "HTTP/1.1 %u \r\nConnection: close\r\n%s", status, headers);
    if (type) buf_printf(to, "Content-Type: %s\r\n", type);
    if (length >= 0) buf_printf(to, "Content-Length: %jd\r\n", (intmax_t) length);
    buf_puts(to, "\r\n");
}

/* Frees TEXT. */
static int send_and_free_buffer(struct request *q, struct buf *text) {
    int r = buf_error(text);
    if (r == 0) q->responded = true;
    if (r == 0) r = fd_write_all(q->fd, text->data, text->len);
    buf_fini(text);
    return r;
}

int response_send_head_with(struct request *q, unsigned status, const char *type, int64_t length,
                            const char *headers) {
    struct buf text;
    buf_init(&text, HTTP1_HEAD_MAX);
    add_head(&text, status, type, length, headers);
    return send_and_free_buffer(q, &text);
}

int response_send_head(struct request *q, unsigned status, const char *type, int64_t length) {
    return response_send_head_with(q, status, type, length, "");
}

static int send_json(struct request *q, unsigned status, json_t *value) {
    auto_free char *body = json_dumps(value, JSON_COMPACT);
    struct buf text;
    json_decref(value);
    if (!body) return -ENOMEM;
    buf_init(&text, SIZE_MAX / 2);
    add_head(&text, status, "application/json", (int64_t) strlen(body), "");
    buf_puts(&text, body);
    return send_and_free_buffer(q, &text);
}

int response_send_json(struct request *q, json_t *value) {
    return send_json(q, 200, value);
}

int response_begin_stream(struct request *q) {
    return response_send_head(q, 200, "application/connect+json", -1);
}

struct error_kind {
    int code;
    unsigned status;
    const char *name;
};

static struct error_kind error_kind_of(int code) {
    static const struct error_kind kinds[] = {
        {ENOENT, 404, "not_found"},          {EEXIST, 409, "already_exists"},
        {EINVAL, 400, "invalid_argument"},   {ENOTDIR, 400, "invalid_argument"},
        {EISDIR, 400, "invalid_argument"},   {ENAMETOOLONG, 400, "invalid_argument"},
        {E2BIG, 400, "invalid_argument"},    {ENOTEMPTY, 400, "invalid_argument"},
        {ENOKEY, 401, "unauthenticated"},    {EACCES, 403, "permission_denied"},
        {EPERM, 403, "permission_denied"},   {EROFS, 403, "permission_denied"},
        {ENOSPC, 507, "resource_exhausted"}, {EMFILE, 429, "resource_exhausted"},
        {ETIME, 504, "deadline_exceeded"},   {ENOSYS, 501, "unimplemented"}};
    for (size_t i = 0; i < array_len(kinds); i++)
        if (kinds[i].code == -code) return kinds[i];
    return (struct error_kind){-code, 500, "internal"};
}

static json_t *error_message(json_t *name, int code, const char *text) {
    return json_pack("{s:o, s:o}", "code", name, "message",
                     json_string_sanitized(*text ? text : err_text(code)));
}

void response_send_error(struct request *q, int code, const char *text) {
    const struct error_kind kind = error_kind_of(code);
    struct buf frame;
    if (q->kind != REQUEST_STREAM) {
        if (q->responded) return;
        json_t *name =
            q->kind == REQUEST_PLAIN ? json_integer(kind.status) : json_string(kind.name);
        (void) send_json(q, kind.status, error_message(name, code, text));
        return;
    }
    if (!q->responded && response_begin_stream(q) < 0) return;
    buf_init(&frame, REQUEST_MESSAGE_MAX);
    frame_add_end(&frame, code, text);
    (void) send_and_free_buffer(q, &frame);
}

/* --- frames --- */

static void add_frame_head(struct buf *to, uint8_t flags, size_t len) {
    const uint8_t head[FRAME_HEAD] = {flags, (uint8_t) (len >> 24), (uint8_t) (len >> 16),
                                      (uint8_t) (len >> 8), (uint8_t) len};
    buf_add(to, head, sizeof head);
}

static void add_json_frame(struct buf *to, uint8_t flags, json_t *value) {
    auto_free char *text = json_dumps(value, JSON_COMPACT);
    json_decref(value);
    if (!text) {
        to->error = -ENOMEM;
        return;
    }
    add_frame_head(to, flags, strlen(text));
    buf_puts(to, text);
}

void frame_add_json(struct buf *to, json_t *value) {
    add_json_frame(to, 0, value);
}

void frame_add_end(struct buf *to, int code, const char *text) {
    json_t *error = code ? error_message(json_string(error_kind_of(code).name), code, text) : NULL;
    add_json_frame(to, FRAME_END, json_pack("{s:o*}", "error", error));
}

void frame_add_base64(struct buf *to, const char *before, const void *data, size_t n,
                      const char *after) {
    add_frame_head(to, 0, strlen(before) + (n + 2) / 3 * 4 + strlen(after));
    buf_puts(to, before);
    append_base64(data, n, to);
    buf_puts(to, after);
}
