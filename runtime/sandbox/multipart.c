// SPDX-License-Identifier: Apache-2.0
#include "multipart.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>

#include "proto/base/str.h"
#include "proto/http/http1.h"

/* Reads the token or quoted string at *AT, and advances *AT. Returns false if the value does not fit in RET. */
static bool read_value(const char **at, char *ret, size_t size) {
    const bool quoted = **at == '"';
    const char *from = *at + quoted;
    size_t n = 0;
    for (; *from && *from != (quoted ? '"' : ';'); from++, n++) {
        if (quoted && *from == '\\' && (from[1] == '\\' || from[1] == '"')) from++;
        if (n + 1 < size) ret[n] = *from;
    }
    ret[n < size ? n : size - 1] = 0;
    *at = from;
    return n < size;
}

static bool find_parameter(const char *field, const char *name, char *ret, size_t size) {
    while (field && (field = strchr(field, ';')) != NULL) {
        field += strspn(field, "; \t");
        const size_t len = strcspn(field, "=;");
        const bool wanted = len == strlen(name) && strncasecmp(field, name, len) == 0;
        field += len + (field[len] == '=');
        if (read_value(&field, ret, size) && wanted) return true;
    }
    return false;
}

int multipart_init(struct multipart *m, const char *content_type, const struct multipart_ops *ops,
                   void *ctx) {
    char boundary[71];
    *m = (struct multipart){.ops = ops, .ctx = ctx};
    buf_init(&m->pending, MULTIPART_PIECE_MAX + HTTP1_HEAD_MAX);
    if (!find_parameter(content_type, "boundary", boundary, sizeof boundary) || !*boundary)
        return -EINVAL;
    snprintf(m->delimiter, sizeof m->delimiter, "\r\n--%s", boundary);
    return buf_puts(&m->pending, "\r\n"); /* the first delimiter has no line before it */
}

void multipart_fini(struct multipart *m) {
    buf_fini(&m->pending);
}

/* HTML's form encoding escapes only these three characters. */
static void unescape_file_name(char *name) {
    const char *from = name;
    while (*from) {
        const char escaped = str_starts(from, "%22")   ? '"'
                             : str_starts(from, "%0A") ? '\n'
                             : str_starts(from, "%0D") ? '\r'
                                                       : 0;
        *name++ = escaped ? escaped : *from;
        from += escaped ? strlen("%22") : 1;
    }
    *name = 0;
}

/* Returns whether the part is a file. The form field "file" is one even without a file name. */
static bool find_file_name(const char *disposition, char ret[static PATH_MAX]) {
    if (find_parameter(disposition, "filename", ret, PATH_MAX)) {
        unescape_file_name(ret);
        return true;
    }
    const bool is_file = find_parameter(disposition, "name", ret, PATH_MAX) && str_eq(ret, "file");
    *ret = '\0';
    return is_file;
}

/* This function and read_part_data() return 1 if the parser's state has changed. The rest of the delimiter line
 * is parsed as the head's first line. */
static int read_part_head(struct multipart *m) {
    struct http1_head head;
    char name[PATH_MAX];
    if (str_starts(buf_str(&m->pending), "--")) {
        m->state = MULTIPART_DONE;
        return 0;
    }
    const ssize_t len = http1_parse_head(m->pending.data, m->pending.len, &head);
    if (len <= 0) return len < 0 ? -EBADMSG : 0;
    const bool is_file = find_file_name(http1_field(&head, "Content-Disposition"), name);
    int r = is_file ? m->ops->open(m->ctx, name) : 0;
    m->state = is_file ? MULTIPART_FILE : MULTIPART_SKIP;
    buf_consume(&m->pending, (size_t) len);
    return r < 0 ? r : 1;
}

static int read_part_data(struct multipart *m) {
    const size_t len = strlen(m->delimiter);
    const char *data = buf_str(&m->pending), *end = memmem(data, m->pending.len, m->delimiter, len);
    const size_t n = end ? (size_t) (end - data) : m->pending.len > len ? m->pending.len - len : 0;
    int r = m->state == MULTIPART_FILE ? m->ops->write(m->ctx, data, n) : 0;
    buf_consume(&m->pending, end ? n + len : n);
    if (r < 0 || !end) return r;
    if (m->state == MULTIPART_FILE) r = m->ops->close(m->ctx);
    m->state = MULTIPART_HEAD;
    return r < 0 ? r : 1;
}

int multipart_feed(struct multipart *m, const char *data, size_t n) {
    if (m->state == MULTIPART_DONE) return 0;
    int r = buf_add(&m->pending, data, n);
    if (r < 0) return r;
    do r = m->state == MULTIPART_HEAD ? read_part_head(m) : read_part_data(m);
    while (r == 1);
    return r;
}
