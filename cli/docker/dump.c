// SPDX-License-Identifier: Apache-2.0
#include "dump.h"

void dump_flush(struct dump *d) {
    (void) buf_add(d->to, d->bytes, d->n);
    d->n = 0;
}

static inline void put(struct dump *d, char c) {
    if (d->n == sizeof d->bytes) dump_flush(d);
    d->bytes[d->n++] = c;
}

void dump_bytes(struct dump *d, const char *bytes, size_t n) {
    if (n > sizeof d->bytes - d->n) dump_flush(d);
    if (n > sizeof d->bytes) {
        (void) buf_add(d->to, bytes, n);
        return;
    }
    memcpy(d->bytes + d->n, bytes, n);
    d->n += n;
}

static void put_escaped(struct dump *d, unsigned char c) {
    static const char plain[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    const char *at = c ? strchr(plain, c) : NULL;
    put(d, '\\');
    if (at) {
        put(d, letters[at - plain]);
        return;
    }
    dump_raw(d, c < 16 ? "u000" : "u001");
    put(d, "0123456789ABCDEF"[c % 16]);
}

static void put_text(struct dump *d, const char *text, size_t n) {
    size_t from = 0;
    for (size_t i = 0; i < n; i++) {
        unsigned char c = (unsigned char) text[i];
        if (c >= ' ' && c != '"' && c != '\\') continue;
        dump_bytes(d, text + from, i - from);
        put_escaped(d, c);
        from = i + 1;
    }
    dump_bytes(d, text + from, n - from);
}

void dump_escaped(struct dump *d, const char *text) {
    put_text(d, text, strlen(text));
}

void dump_number(struct dump *d, uint64_t n) {
    char digits[20], *end = digits + sizeof digits, *at = end;
    do *--at = (char) ('0' + n % 10);
    while (n /= 10);
    dump_bytes(d, at, (size_t) (end - at));
}

static void put_string(struct dump *d, const char *text, size_t n) {
    put(d, '"');
    put_text(d, text, n);
    put(d, '"');
}

static int put_jansson_output(const char *text, size_t n, void *d) {
    dump_bytes(d, text, n);
    return 0;
}

static void put_value(struct dump *d, json_t *j) {
    if (json_is_string(j)) {
        put_string(d, json_string_value(j), json_string_length(j));
    } else if (json_is_array(j)) {
        put(d, '[');
        for (size_t i = 0; i < json_array_size(j); i++) {
            if (i) put(d, ',');
            put_value(d, json_array_get(j, i));
        }
        put(d, ']');
    } else if (json_is_object(j)) {
        put(d, '{');
        for (void *it = json_object_iter(j); it;) {
            put_string(d, json_object_iter_key(it), json_object_iter_key_len(it));
            put(d, ':');
            put_value(d, json_object_iter_value(it));
            it = json_object_iter_next(j, it);
            if (it) put(d, ',');
        }
        put(d, '}');
    } else {
        (void) json_dump_callback(j, put_jansson_output, d, JSON_ENCODE_ANY);
    }
}

void dump_value(struct dump *d, const json_t *j) {
    put_value(d, (json_t *) (uintptr_t) j);
}

void dump_json(const json_t *j, struct buf *to) {
    struct dump d = {.to = to};
    dump_value(&d, j);
    dump_flush(&d);
}
