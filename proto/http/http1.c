// SPDX-License-Identifier: Apache-2.0
#include "http1.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/hex.h"
#include "proto/base/str.h"

/* --- the head --- */

static bool is_token(const char *text) {
    static const char allowed[] = "!#$%&'*+-.^_`|~0123456789"
                                  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    return *text && !text[strspn(text, allowed)];
}

/* Returns the length up to the end of the first empty line after the start line, or 0. Lines may end with a bare LF. */
static size_t find_head_end(const char *data, size_t len) {
    for (size_t i = 1; i < len; i++)
        if (data[i] == '\n' &&
            (data[i - 1] == '\n' || (i > 1 && data[i - 1] == '\r' && data[i - 2] == '\n')))
            return i + 1;
    return 0;
}

/* Terminates the line at *AT, and advances *AT. NULL: the line has a control character. */
static char *take_line(char **at) {
    char *line = *at, *end = line;
    while (*end == '\t' || ((unsigned char) *end >= ' ' && *end != 0x7f)) end++;
    char *feed = end + (*end == '\r');
    if (*feed != '\n') return NULL;
    while (end > line && (end[-1] == ' ' || end[-1] == '\t')) end--;
    *end = 0;
    *at = feed + 1;
    return line;
}

ssize_t http1_parse_head(char *data, size_t len, struct http1_head *ret) {
    const size_t end = find_head_end(data, len < HTTP1_HEAD_MAX ? len : HTTP1_HEAD_MAX);
    if (!end) return len < HTTP1_HEAD_MAX ? 0 : -EMSGSIZE;
    char *at = data;
    ret->n_fields = 0;
    if (!(ret->line = take_line(&at))) return -EBADMSG;
    for (;;) {
        char *value = take_line(&at);
        if (value && at == data + end) return (ssize_t) end;
        char *name = strsep(&value, ":");
        if (!value || !is_token(name)) return -EBADMSG;
        if (ret->n_fields == HTTP1_FIELDS_MAX) return -EMSGSIZE;
        ret->fields[ret->n_fields].name = name;
        ret->fields[ret->n_fields++].value = value + strspn(value, " \t");
    }
}

const char *http1_field(const struct http1_head *h, const char *name) {
    for (size_t i = 0; i < h->n_fields; i++)
        if (strcasecmp(h->fields[i].name, name) == 0) return h->fields[i].value;
    return NULL;
}

/* --- the body --- */

int http1_parse_status(const struct http1_head *h, uint32_t *ret) {
    char digits[4];
    if (!str_starts(h->line, "HTTP/1.") || strlen(h->line) < strlen("HTTP/1.1 200"))
        return -EBADMSG;
    snprintf(digits, sizeof digits, "%.3s", h->line + strlen("HTTP/1.1 "));
    return str_to_u32(digits, 599, ret) < 0 || *ret < 100 ? -EBADMSG : 0;
}

int http1_body_init(struct http1_body *b, const struct http1_head *h, bool is_response) {
    const char *coding = http1_field(h, "Transfer-Encoding"),
               *length = http1_field(h, "Content-Length");
    *b = (struct http1_body){.state = is_response ? HTTP1_UNTIL_CLOSE : HTTP1_DONE};
    if (coding) {
        b->state = HTTP1_CHUNK_SIZE;
        return strcasecmp(coding, "chunked") == 0 ? 0 : -EBADMSG;
    }
    if (!length) return 0;
    if (str_to_u64(length, INT64_MAX, &b->left) < 0) return -EBADMSG;
    b->state = b->left ? HTTP1_SIZED : HTTP1_DONE;
    return 0;
}

static int finish_chunk_framing_line(struct http1_body *b) {
    const bool empty = !b->line_len;
    b->line_len = 0;
    if (b->state == HTTP1_TRAILER) {
        if (empty) b->state = HTTP1_DONE;
        return 0;
    }
    if (empty != (b->state == HTTP1_CHUNK_END)) return -EBADMSG;
    b->state = empty ? HTTP1_CHUNK_SIZE : b->left ? HTTP1_CHUNK_DATA : HTTP1_TRAILER;
    return 0;
}

static int parse_chunk_framing_byte(struct http1_body *b, char c) {
    if (++b->framing > HTTP1_HEAD_MAX) return -EBADMSG;
    if (c == '\r') return 0;
    if (c == '\n') return finish_chunk_framing_line(b);
    b->line_len++;
    if (b->state != HTTP1_CHUNK_SIZE) return 0;
    const int digit = hex_digit(c);
    if (digit < 0 ? b->line_len == 1 : b->left > INT64_MAX >> 4) return -EBADMSG;
    if (digit < 0)
        b->state = HTTP1_CHUNK_EXTENSION;
    else
        b->left = b->left << 4 | (unsigned) digit;
    return 0;
}

ssize_t http1_body_next(struct http1_body *b, const char *data, size_t len, size_t *ret_payload) {
    size_t at = 0;
    *ret_payload = 0;
    while (at < len && b->state >= HTTP1_CHUNK_SIZE && b->state != HTTP1_CHUNK_DATA)
        if (parse_chunk_framing_byte(b, data[at++]) < 0) return -EBADMSG;
    if (at == len || b->state == HTTP1_DONE) return (ssize_t) at;
    *ret_payload = b->state == HTTP1_UNTIL_CLOSE || b->left > len - at ? len - at : b->left;
    b->framing = 0;
    if (b->state != HTTP1_UNTIL_CLOSE && !(b->left -= *ret_payload))
        b->state = b->state == HTTP1_SIZED ? HTTP1_DONE : HTTP1_CHUNK_END;
    return (ssize_t) (at + *ret_payload);
}

bool http1_unescape(char *text) {
    char *to = text;
    for (; *text; text++, to++) {
        *to = *text;
        if (*text == '+') *to = ' ';
        if (*text != '%' || hex_decode(text + 1, 1, to) < 0) continue;
        text += 2;
        if (!*to) return false;
    }
    *to = 0;
    return true;
}
