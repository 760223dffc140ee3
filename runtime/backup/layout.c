// SPDX-License-Identifier: Apache-2.0
#include "runtime/backup/layout.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/mem.h"
#include "runtime/fs/tar.h"

enum { SPARSE_MIN_HOLE_BYTES = 32 << 20 };

static uint64_t stored_bytes(const struct listing_head *h) {
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    return n ? (n - 1) * CHUNK_BYTES + listing_chunk_len(h->size, p[n - 1].place) : 0;
}

bool layout_is_sparse(const struct listing_head *h) {
    uint64_t holes = S_ISREG(h->mode) ? h->size - stored_bytes(h) : 0;
    return holes > SPARSE_MIN_HOLE_BYTES && holes > h->size / 2;
}

void layout_append_entry_path(const struct listing *l, uint32_t entry, struct buf *out) {
    if (l->entries[entry].parent) {
        layout_append_entry_path(l, l->entries[entry].parent, out);
        buf_putc(out, '/');
    }
    buf_puts(out, l->entries[entry].name);
}

/* Pads TEXT to whole blocks. */
static void pad_to_block(struct buf *text) {
    static const char zeros[TAR_BLOCK];
    buf_add(text, zeros, tar_padding(text->len));
}

/* A record starts with its length, which includes its own digits. */
static void put_pax_record(struct buf *out, const char *key, const char *value) {
    size_t rest = strlen(key) + strlen(value) + 3, len = rest + 1;
    while (len != rest + (size_t) snprintf(NULL, 0, "%zu", len)) len++;
    buf_printf(out, "%zu %s=%s\n", len, key, value);
}

static int put_pax_header(const struct listing *l, uint32_t entry, struct buf *out) {
    struct buf path, records;
    char size[24];
    buf_init(&path, LISTING_MAX);
    buf_init(&records, LISTING_MAX);
    layout_append_entry_path(l, entry, &path);
    snprintf(size, sizeof size, "%" PRIu64, l->entries[entry].head->size);
    put_pax_record(&records, "GNU.sparse.major", "1");
    put_pax_record(&records, "GNU.sparse.minor", "0");
    put_pax_record(&records, "GNU.sparse.name", buf_str(&path));
    put_pax_record(&records, "GNU.sparse.realsize", size);
    const struct tar_member header = {.type = 'x', .path = "pax", .size = records.len};
    pad_to_block(&records);
    int r = buf_error(&path) || buf_error(&records) ? -ENOMEM : tar_append_header(out, &header);
    if (r == 0) r = buf_add(out, records.data, records.len);
    buf_fini(&path);
    buf_fini(&records);
    return r;
}

static int put_extent_map(const struct listing_head *h, struct buf *out) {
    uint8_t header[TAR_BLOCK];
    struct buf map;
    size_t n;
    const struct listing_chunk *p = listing_file_chunks(h, &n);
    buf_init(&map, LISTING_MAX);
    buf_printf(&map, "%zu\n", n + 1);
    for (size_t i = 0; i < n; i++)
        buf_printf(&map, "%" PRIu64 "\n%u\n", p[i].place * CHUNK_BYTES,
                   listing_chunk_len(h->size, p[i].place));
    buf_printf(&map, "%" PRIu64 "\n0\n", h->size); /* sets the size of a file that ends in a hole */
    pad_to_block(&map);
    tar_file_header(header, "sparse", map.len + stored_bytes(h));
    buf_add(out, header, sizeof header);
    int r = buf_error(&map) ? -ENOMEM : buf_add(out, map.data, map.len);
    buf_fini(&map);
    return r;
}

int sparse_archive_init(struct sparse_archive *ret, const struct listing *l) {
    size_t n = 0;
    for (uint32_t i = 0; i < l->n; i++) n += layout_is_sparse(l->entries[i].head);
    ret->members = mem_array(n + 1, sizeof *ret->members);
    if (!ret->members) return -ENOMEM;
    for (uint32_t i = 0; i < l->n; i++) {
        const struct listing_head *h = l->entries[i].head;
        if (!layout_is_sparse(h)) continue;
        struct sparse_member *m = &ret->members[ret->n++];
        *m = (struct sparse_member){.entry = i, .offset = ret->size, .data_bytes = stored_bytes(h)};
        buf_init(&m->header, LISTING_MAX);
        int r = put_pax_header(l, i, &m->header);
        if (r == 0) r = put_extent_map(h, &m->header);
        if (r < 0) return r;
        ret->size += m->header.len + m->data_bytes + tar_padding(m->data_bytes);
    }
    ret->size += (uint64_t) 2 * TAR_BLOCK;
    return 0;
}

void sparse_archive_fini(struct sparse_archive *a) {
    for (size_t i = 0; i < a->n; i++) buf_fini(&a->members[i].header);
    mem_free(a->members);
    *a = (struct sparse_archive){0};
}
