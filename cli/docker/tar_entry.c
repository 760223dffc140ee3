// SPDX-License-Identifier: Apache-2.0
#include "tar_entry.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "proto/base/mem.h"

enum {
    BLOCK = 512,
    MODE_AT = 100,
    SIZE_AT = 124,
    MTIME_AT = 136,
    TYPE_AT = 156,
    LINK_AT = 157,
    SUM_AT = 148,
    MAGIC_AT = 257
};

/* Octal digits, or with its first bit set a number of 95 bits, of which the last 64 count. */
static uint64_t number(const uint8_t *p, size_t n) {
    uint64_t v = 0;
    if (*p & 0x80) {
        for (size_t i = 1; i < n; i++) v = v << 8 | p[i];
        return v;
    }
    for (size_t i = 0; i < n; i++)
        if (p[i] >= '0' && p[i] <= '7') v = v << 3 | (uint64_t) (p[i] - '0');
    return v;
}

int docker_tar_read(const uint8_t *data, size_t n, struct docker_tar_entry *ret) {
    while (n >= BLOCK) {
        uint64_t size = number(data + SIZE_AT, 12),
                 whole = BLOCK + (size + BLOCK - 1) / BLOCK * BLOCK;
        char type = (char) data[TYPE_AT];
        if (memcmp(data + MAGIC_AT, "ustar", 5) != 0) return -EINVAL;
        if (!strchr("xgLK", type) || !type) {
            *ret = (struct docker_tar_entry){.type = type ? type : '0',
                                             .mode = (uint32_t) number(data + MODE_AT, 8),
                                             .size = size,
                                             .mtime_s = (int64_t) number(data + MTIME_AT, 12)};
            memcpy(ret->link, data + LINK_AT, sizeof ret->link - 1);
            str_make_printable(ret->link, ""); /* JSON has UTF-8 alone */
            return 0;
        }
        if (size > INT32_MAX) return -EINVAL;
        if (whole > n) return -EAGAIN;
        data += whole;
        n -= whole;
    }
    return -EAGAIN;
}

/* Go's os.FileMode: what a file is stands in the highest bits. */
static uint32_t go_mode(const struct docker_tar_entry *m) {
    static const struct {
        char type;
        uint32_t bits;
    } types[] = {{'5', 1u << 31},
                 {'2', 1u << 27},
                 {'4', 1u << 26},
                 {'3', 1u << 26 | 1u << 21},
                 {'6', 1u << 25}};
    uint32_t mode = m->mode & 0777;
    if (m->mode & 04000) mode |= 1u << 23;
    if (m->mode & 02000) mode |= 1u << 22;
    if (m->mode & 01000) mode |= 1u << 20;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].type == m->type) mode |= types[i].bits;
    return mode;
}

json_t *docker_tar_stat(const struct docker_tar_entry *m, const char *name) {
    char stamp[DURATION_STAMP_MAX];
    int64_t s = m->mtime_s < 0 || m->mtime_s > INT32_MAX * 4L ? 0 : m->mtime_s;
    return need(json_pack("{s:s, s:I, s:I, s:s, s:s}", "name", name, "size", (json_int_t) m->size,
                          "mode", (json_int_t) go_mode(m), "mtime",
                          duration_stamp(s * 1000000000, stamp), "linkTarget", m->link));
}

static void write_header(const char *name, uint64_t size, uint8_t ret[static BLOCK]) {
    char *text = memset(ret, 0, BLOCK);
    unsigned sum = 0;
    snprintf(text, MODE_AT, "%s", name);
    for (size_t at = MODE_AT; at < SIZE_AT; at += 8) /* its mode, its owner, its group */
        snprintf(text + at, 8, "%07o", at == MODE_AT ? 0644u : 0);
    ret[SIZE_AT] = 0x80; /* octal digits end at 8 GiB */
    for (size_t i = 0; i < sizeof size; i++) ret[MTIME_AT - 1 - i] = (uint8_t) (size >> (8 * i));
    snprintf(text + MTIME_AT, 12, "%011o", 0u);
    memset(text + SUM_AT, ' ', 8);
    text[TYPE_AT] = '0';
    snprintf(text + MAGIC_AT, 8, "ustar  ");
    for (size_t i = 0; i < BLOCK; i++) sum += ret[i];
    snprintf(text + SUM_AT, 7, "%06o", sum & 0777777);
}

void docker_tar_begin(struct buf *to, const char *name, uint64_t size) {
    uint8_t block[BLOCK];
    write_header(name, size, block);
    (void) buf_add(to, block, sizeof block);
}

static void add_zeros(struct buf *to, size_t n) {
    while (n--) (void) buf_putc(to, 0);
}

void docker_tar_add(struct buf *to, const char *name, json_t *doc) {
    ensure(doc);
    auto_free char *text = need(json_dumps(doc, JSON_COMPACT));
    size_t n = strlen(text);
    docker_tar_begin(to, name, n);
    (void) buf_add(to, text, n);
    add_zeros(to, -n % BLOCK);
    json_decref(doc);
}

void docker_tar_end(struct buf *to, uint64_t size) {
    add_zeros(to, -size % BLOCK + 2 * BLOCK);
}
