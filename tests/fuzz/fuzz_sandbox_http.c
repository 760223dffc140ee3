// SPDX-License-Identifier: Apache-2.0
/* A guest's HTTP response, and a multipart body inside it. The result does not depend on how the network splits it. */
#include <string.h>
#include <sys/param.h>

#include "cli/node/gateway/api/e2b/stream_frames.h"
#include "proto/base/mem.h"
#include "proto/http/http1.h"
#include "runtime/sandbox/download.h"
#include "runtime/sandbox/multipart.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BODY_MAX = 1 << 20 };

static int decode_body(const struct http1_head *h, const char *data, size_t size, size_t step,
                       struct buf *out) {
    struct http1_body body;
    if (http1_body_init(&body, h, true) < 0) return -1;
    for (size_t at = 0, payload; at < size && body.state != HTTP1_DONE;) {
        const size_t n = MIN(step, size - at);
        const ssize_t used = http1_body_next(&body, data + at, n, &payload);
        if (used < 0) return -1;
        ensure(used > 0 && (size_t) used <= n && payload <= (size_t) used);
        at += (size_t) used;
        if (payload) buf_add(out, data + at - payload, payload);
    }
    return (int) body.state;
}

static int open_part(void *out, const char *name) {
    return buf_printf(out, "<%s>", name);
}

static int write_part(void *out, const char *data, size_t n) {
    return n ? buf_add(out, data, n) : 0;
}

static int close_part(void *out) {
    return buf_puts(out, "</>");
}

static int decode_parts(const struct http1_head *h, const char *data, size_t size, size_t step,
                        struct buf *out) {
    static const struct multipart_ops ops = {open_part, write_part, close_part};
    const char *type = http1_field(h, "Content-Type");
    struct multipart m = {0};
    int r = multipart_init(&m, type ? type : "", &ops, out);
    for (size_t at = 0; r == 0 && at < size; at += step)
        r = multipart_feed(&m, data + at, MIN(step, size - at));
    r = r == 0 && m.state == MULTIPART_DONE ? 0 : -1;
    multipart_fini(&m);
    return r;
}

static int follow_frames(const struct http1_head *, const char *data, size_t size, size_t step,
                         struct buf *) {
    struct stream_frames s = {0};
    for (size_t at = 0; at < size; at += step)
        stream_frames_feed(&s, data + at, MIN(step, size - at));
    return s.has_ended;
}

/* The first line stands in for the file's name. */
static void check_download(const struct http1_head *h, int64_t size) {
    struct download d;
    auto_free char *path = mem_printf("/%s", h->line);
    download_plan(h, path, size, &d);
    ensure(d.offset >= 0 && d.length >= 0 && d.offset + d.length <= size);
    ensure(d.status != 206 || d.length > 0);
    ensure(!strcmp(d.headers + strlen(d.headers) - 2, "\r\n"));
}

static void check_head(const struct http1_head *h) {
    ensure(h->n_fields <= HTTP1_FIELDS_MAX && !strpbrk(h->line, "\r\n"));
    for (size_t i = 0; i < h->n_fields; i++)
        ensure(*h->fields[i].name && !strpbrk(h->fields[i].name, "\r\n: ") &&
               !strpbrk(h->fields[i].value, "\r\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static typeof(decode_body) *const decoders[] = {decode_body, decode_parts, follow_frames};
    struct http1_head h;
    auto_free char *text = mem_alloc(size + 1);
    memcpy(text, data, size);
    const ssize_t n = http1_parse_head(text, size, &h);
    ensure(n || !memcmp(text, data, size));
    if (n <= 0) return 0;
    ensure(n <= HTTP1_HEAD_MAX && (size_t) n <= size);
    check_head(&h);
    check_download(&h, (int64_t) size - n);
    for (size_t i = 0; i < array_len(decoders); i++) {
        struct buf whole, split;
        buf_init(&whole, BODY_MAX);
        buf_init(&split, BODY_MAX);
        const int r = decoders[i](&h, text + n, size - (size_t) n, MULTIPART_PIECE_MAX, &whole);
        ensure(r == decoders[i](&h, text + n, size - (size_t) n, 1 + size % 7, &split));
        ensure(r < 0 ||
               (whole.len == split.len && !memcmp(buf_str(&whole), buf_str(&split), whole.len)));
        buf_fini(&whole);
        buf_fini(&split);
    }
    return 0;
}
