// SPDX-License-Identifier: Apache-2.0
#include "tar.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/str.h"

/* Field offsets and lengths in a ustar header. */
enum {
    NAME = 0,
    NAME_LEN = 100,
    MODE = 100,
    UID = 108,
    GID = 116,
    SIZE = 124,
    MTIME = 136,
    SUM = 148,
    TYPE = 156,
    LINK = 157,
    LINK_LEN = 100,
    MAGIC = 257,
    PREFIX = 345,
    PREFIX_LEN = 155,
};

/* --- writing ---------------------------------------------------------------------------------- */

static void put_octal(uint8_t *field, size_t len, uint64_t v) {
    for (size_t i = len - 1; i > 0; i--, v >>= 3) field[i - 1] = (uint8_t) ('0' + (v & 7));
    field[len - 1] = 0;
}

static bool fits_octal_field(uint64_t v, size_t len) {
    return v >> (3 * (len - 1)) == 0;
}

static unsigned header_checksum(const uint8_t *h) {
    unsigned total = 0;
    for (size_t i = 0; i < TAR_BLOCK; i++) total += i >= SUM && i < SUM + 8 ? ' ' : h[i];
    return total;
}

static void put_fields(uint8_t h[static TAR_BLOCK], const struct tar_member *m) {
    memset(h, 0, TAR_BLOCK);
    memcpy(h + NAME, m->path, strnlen(m->path, NAME_LEN));
    memcpy(h + LINK, m->link, strnlen(m->link, LINK_LEN));
    put_octal(h + MODE, 8, m->mode & 07777);
    put_octal(h + UID, 8, fits_octal_field(m->uid, 8) ? m->uid : 0);
    put_octal(h + GID, 8, fits_octal_field(m->gid, 8) ? m->gid : 0);
    put_octal(h + SIZE, 12, fits_octal_field(m->size, 12) ? m->size : 0);
    put_octal(h + MTIME, 12,
              m->mtime > 0 && fits_octal_field((uint64_t) m->mtime, 12) ? (uint64_t) m->mtime : 0);
    h[TYPE] = (uint8_t) m->type;
    memcpy(h + MAGIC, "ustar\00000", 8);
}

static void put_checksum(uint8_t h[static TAR_BLOCK]) {
    put_octal(h + SUM, 7, header_checksum(h));
    h[SUM + 7] = ' ';
}

static int append_header_block(struct buf *b, const struct tar_member *m) {
    uint8_t h[TAR_BLOCK];
    put_fields(h, m);
    put_checksum(h);
    return buf_add(b, h, sizeof h);
}

void tar_file_header(uint8_t ret[static TAR_BLOCK], const char *name, uint64_t size) {
    struct tar_member m = {.type = '0', .mode = 0644, .size = size};
    snprintf(m.path, NAME_LEN, "%s", name);
    put_fields(ret, &m);
    if (!fits_octal_field(size, 12)) {
        ret[SIZE] = 0x80;
        for (size_t i = 11; i > 0; i--, size >>= 8) ret[SIZE + i] = (uint8_t) size;
    }
    put_checksum(ret);
}

/* "LEN KEY=VALUE\n", where LEN counts itself. */
static void put_pax_record(struct buf *b, const char *key, const char *value) {
    size_t rest = strlen(key) + strlen(value) + 3, len = rest + 1;
    char digits[24];
    while ((size_t) snprintf(digits, sizeof digits, "%zu", len) + rest != len) len++;
    buf_printf(b, "%zu %s=%s\n", len, key, value);
}

static void put_pax_number(struct buf *b, const char *key, uint64_t v) {
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long) v);
    put_pax_record(b, key, text);
}

int tar_append_header(struct buf *b, const struct tar_member *m) {
    struct buf more;
    buf_init(&more, TAR_EXTRA_MAX);
    if (strlen(m->path) > NAME_LEN) put_pax_record(&more, "path", m->path);
    if (strlen(m->link) > LINK_LEN) put_pax_record(&more, "linkpath", m->link);
    if (!fits_octal_field(m->size, 12)) put_pax_number(&more, "size", m->size);
    if (!fits_octal_field(m->uid, 8)) put_pax_number(&more, "uid", m->uid);
    if (!fits_octal_field(m->gid, 8)) put_pax_number(&more, "gid", m->gid);
    int r = buf_error(&more);
    if (r == 0 && more.len) {
        static const char zeros[TAR_BLOCK];
        struct tar_member x = {.type = 'x', .mode = 0644, .size = more.len};
        snprintf(x.path, sizeof x.path, "PaxHeaders/%.80s", m->path);
        r = append_header_block(b, &x);
        if (r == 0) r = buf_add(b, more.data, more.len);
        if (r == 0) r = buf_add(b, zeros, tar_padding(more.len));
    }
    buf_fini(&more);
    return r < 0 ? r : append_header_block(b, m);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Parses octal, or GNU's base-256 encoding if the top bit is set. */
static bool parse_numeric_field(const uint8_t *field, size_t len, uint64_t *ret) {
    uint64_t v = 0;
    size_t i = 0;
    if (field[0] & 0x80) {
        for (i = 1; i < len; i++) {
            if (v >> 55) return false;
            v = v << 8 | field[i];
        }
        *ret = v;
        return (field[0] & 0x7f) == 0;
    }
    while (i < len && field[i] == ' ') i++;
    for (; i < len && field[i] >= '0' && field[i] <= '7'; i++) v = v << 3 | (field[i] - '0');
    *ret = v;
    return i == len || field[i] == 0 || field[i] == ' ';
}

static bool get_id(const uint8_t *field, uint32_t *ret) {
    uint64_t v;
    if (!parse_numeric_field(field, 8, &v) || v >= UINT32_MAX) return false;
    *ret = (uint32_t) v;
    return true;
}

static void get_path(const uint8_t *h, struct tar_member *m) {
    size_t n = strnlen((const char *) h + NAME, NAME_LEN),
           prefix = memcmp(h + MAGIC, "ustar\0", 6) == 0
                        ? strnlen((const char *) h + PREFIX, PREFIX_LEN)
                        : 0;
    memcpy(m->path, h + PREFIX, prefix);
    if (prefix) m->path[prefix++] = '/';
    memcpy(m->path + prefix, h + NAME, n);
    m->path[prefix + n] = 0;
}

int tar_parse_header(const uint8_t block[static TAR_BLOCK], struct tar_member *ret,
                     struct err *err) {
    static const uint8_t zeros[TAR_BLOCK];
    uint64_t sum, mode, mtime;
    if (memcmp(block, zeros, sizeof zeros) == 0) return 0;
    if (!parse_numeric_field(block + SUM, 8, &sum) || sum != header_checksum(block))
        return err_say(err, -EBADMSG, "invalid or damaged tar archive");
    *ret = (struct tar_member){.type = (char) block[TYPE]};
    if (!ret->type || ret->type == '7') ret->type = '0';
    get_path(block, ret);
    memcpy(ret->link, block + LINK, LINK_LEN);
    if (!parse_numeric_field(block + MODE, 8, &mode) || !get_id(block + UID, &ret->uid) ||
        !get_id(block + GID, &ret->gid) || !parse_numeric_field(block + SIZE, 12, &ret->size) ||
        ret->size > INT64_MAX / 2)
        return err_say(err, -EBADMSG, "a number in the header of '%.200s' is damaged", ret->path);
    ret->mode = (uint32_t) mode & 07777;
    ret->mtime =
        parse_numeric_field(block + MTIME, 12, &mtime) && mtime < INT64_MAX ? (int64_t) mtime : 0;
    return 1;
}

static bool parse_path(char to[static TAR_PATH_MAX], bool *has, const char *value, size_t len) {
    if (len >= TAR_PATH_MAX || memchr(value, 0, len)) return false;
    memcpy(to, value, len);
    to[len] = 0;
    *has = true;
    return true;
}

static bool parse_u64(const char *value, size_t len, uint64_t max, uint64_t *ret) {
    char text[24];
    if (len >= sizeof text) return false;
    memcpy(text, value, len);
    text[len] = 0;
    return str_to_u64(text, max, ret) == 0;
}

static bool parse_id(const char *value, size_t len, bool *has, uint32_t *ret) {
    uint64_t v;
    *has = parse_u64(value, len, UINT32_MAX - 1, &v);
    if (*has) *ret = (uint32_t) v;
    return *has;
}

/* Parses seconds with an optional fraction. Negative times are ignored. */
static bool parse_mtime(struct tar_extra *x, const char *value, size_t len) {
    const char *dot = memchr(value, '.', len);
    size_t whole = dot ? (size_t) (dot - value) : len;
    uint64_t s;
    if (!parse_u64(value, whole, INT64_MAX, &s)) return len > 0 && *value == '-';
    x->mtime = (int64_t) s;
    x->mtime_ns = 0;
    int64_t unit = 100000000;
    for (size_t i = whole + 1; i < len && value[i] >= '0' && value[i] <= '9'; i++, unit /= 10)
        x->mtime_ns += (value[i] - '0') * unit;
    x->has_mtime = true;
    return true;
}

static bool is_key(const char *key, size_t len, const char *name) {
    return strlen(name) == len && memcmp(key, name, len) == 0;
}

static bool parse_pax_record(struct tar_extra *x, const char *key, size_t key_len,
                             const char *value, size_t len) {
    if (is_key(key, key_len, "path")) return parse_path(x->path, &x->has_path, value, len);
    if (is_key(key, key_len, "linkpath")) return parse_path(x->link, &x->has_link, value, len);
    if (is_key(key, key_len, "uid")) return parse_id(value, len, &x->has_uid, &x->uid);
    if (is_key(key, key_len, "gid")) return parse_id(value, len, &x->has_gid, &x->gid);
    if (is_key(key, key_len, "mtime")) return parse_mtime(x, value, len);
    if (!is_key(key, key_len, "size")) return !(key_len > 10 && memcmp(key, "GNU.sparse", 10) == 0);
    x->has_size = parse_u64(value, len, INT64_MAX / 2, &x->size);
    return x->has_size;
}

static bool parse_pax_records(struct tar_extra *x, const char *data, size_t len) {
    while (len > 0) {
        size_t n = 0, digits = 0;
        for (; digits < len && digits < 8 && data[digits] >= '0' && data[digits] <= '9'; digits++)
            n = n * 10 + (size_t) (data[digits] - '0');
        if (n > len || n < digits + 4 || data[digits] != ' ' || data[n - 1] != '\n') return false;
        const char *key = data + digits + 1, *end = data + n - 1;
        const char *eq = memchr(key, '=', (size_t) (end - key));
        if (!eq || !parse_pax_record(x, key, (size_t) (eq - key), eq + 1, (size_t) (end - eq) - 1))
            return false;
        data += n;
        len -= n;
    }
    return true;
}

int tar_parse_extended_header(struct tar_extra *x, char type, const char *data, size_t len,
                              struct err *err) {
    bool ok = true;
    if (type == 'L') ok = parse_path(x->path, &x->has_path, data, strnlen(data, len));
    if (type == 'K') ok = parse_path(x->link, &x->has_link, data, strnlen(data, len));
    if (type == 'x') ok = parse_pax_records(x, data, len);
    return ok ? 0
              : err_say(err, -EBADMSG, "an extended header is damaged, or describes a sparse file");
}

void tar_apply_extended_header(struct tar_extra *x, struct tar_member *m) {
    if (x->has_path) memcpy(m->path, x->path, sizeof m->path);
    if (x->has_link) memcpy(m->link, x->link, sizeof m->link);
    if (x->has_size) m->size = x->size;
    if (x->has_uid) m->uid = x->uid;
    if (x->has_gid) m->gid = x->gid;
    if (x->has_mtime) m->mtime = x->mtime;
    if (x->has_mtime) m->mtime_ns = x->mtime_ns;
    *x = (struct tar_extra){0};
}
