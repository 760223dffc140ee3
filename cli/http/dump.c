// SPDX-License-Identifier: Apache-2.0
#include "dump.h"

#include <string.h>

/* Small pieces are gathered: a call of the buffer for each costs more than the piece. */
struct out {
    struct buf *to;
    size_t n;
    char bytes[1024];
};

static void flush(struct out *o) {
    (void) buf_add(o->to, o->bytes, o->n);
    o->n = 0;
}

static inline void put(struct out *o, char c) {
    if (o->n == sizeof o->bytes) flush(o);
    o->bytes[o->n++] = c;
}

static int put_all(const char *text, size_t n, void *ctx) {
    struct out *o = ctx;
    if (n > sizeof o->bytes - o->n) flush(o);
    if (n > sizeof o->bytes) return buf_add(o->to, text, n);
    memcpy(o->bytes + o->n, text, n);
    o->n += n;
    return 0;
}

static void put_escaped(struct out *o, unsigned char c) {
    static const char plain[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    const char *at = c ? strchr(plain, c) : NULL;
    put(o, '\\');
    if (at) {
        put(o, letters[at - plain]);
        return;
    }
    (void) put_all(c < 16 ? "u000" : "u001", 4, o);
    put(o, "0123456789ABCDEF"[c % 16]);
}

static void put_string(struct out *o, const char *text, size_t n) {
    size_t from = 0;
    put(o, '"');
    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char) text[i];
        if (c >= ' ' && c != '"' && c != '\\') continue;
        (void) put_all(text + from, i - from, o);
        put_escaped(o, c);
        from = i + 1;
    }
    (void) put_all(text + from, n - from, o);
    put(o, '"');
}

static void put_value(struct out *o, json_t *j) {
    if (json_is_string(j)) {
        put_string(o, json_string_value(j), json_string_length(j));
    } else if (json_is_array(j)) {
        put(o, '[');
        for (size_t i = 0; i < json_array_size(j); i++) {
            if (i) put(o, ',');
            put_value(o, json_array_get(j, i));
        }
        put(o, ']');
    } else if (json_is_object(j)) {
        put(o, '{');
        for (void *it = json_object_iter(j); it;) {
            put_string(o, json_object_iter_key(it), json_object_iter_key_len(it));
            put(o, ':');
            put_value(o, json_object_iter_value(it));
            it = json_object_iter_next(j, it);
            if (it) put(o, ',');
        }
        put(o, '}');
    } else {
        (void) json_dump_callback(j, put_all, o, JSON_ENCODE_ANY);
    }
}

void dump_json(const json_t *j, struct buf *to) {
    struct out o = {.to = to};
    put_value(&o, (json_t *) (uintptr_t) j);
    flush(&o);
}
