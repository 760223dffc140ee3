// SPDX-License-Identifier: Apache-2.0
/* Writes the listing of a captured directory, a small part at a time. */
#include <errno.h>

#include "proto/base/fd.h"
#include "runtime/snapshot/capture.h"

enum { FLUSH_BYTES = 64 << 10 };

struct writer {
    const struct chunks *chunks;
    int fd;
    struct buf pending;
    uint64_t written;
};

static int flush_at_least(struct writer *w, size_t bytes) {
    if (buf_error(&w->pending) < 0 || w->pending.len < bytes) return buf_error(&w->pending);
    w->written += w->pending.len;
    if (w->written > LISTING_MAX) return -EFBIG;

    const int r = fd_write_all(w->fd, w->pending.data, w->pending.len);
    buf_reset(&w->pending);
    return r;
}

static int write_chunk(struct writer *w, const struct listing_chunk *chunk) {
    buf_add(&w->pending, chunk, sizeof *chunk);
    return flush_at_least(w, FLUSH_BYTES);
}

static int write_stored_chunks(struct writer *w, const struct span *s) {
    int r = 0;
    for (uint32_t k = 0; r == 0 && k < s->n; k++) {
        if (s->chunk[k] == CHUNK_NONE) continue;
        const struct listing_chunk chunk = {s->place + k, w->chunks->all[s->chunk[k]].is.id};
        r = write_chunk(w, &chunk);
    }
    return r;
}

static int write_listed_chunks(struct writer *w, const struct span *s) {
    struct table_reader reader = {.fd = s->listed_fd, .unread = s->listed};
    struct listing_chunk chunk;
    int r = 0;
    while (r == 0 && (r = table_reader_next(&reader, &chunk)) == 1) r = write_chunk(w, &chunk);
    return r;
}

static uint32_t count_chunks(const struct span *s) {
    uint32_t n = s->listed.n;
    for (uint32_t k = 0; s->listed_fd < 0 && k < s->n; k++) n += s->chunk[k] != CHUNK_NONE;
    return n;
}

static int write_inode(struct writer *w, const struct found *f) {
    struct listing_head head = f->inode->head;
    const size_t extra = (size_t) head.xattrs_len + head.data_len;
    for (const struct span *s = f->inode->spans; s; s = s->next)
        head.data_len += count_chunks(s) * (uint32_t) sizeof(struct listing_chunk);
    listing_append_entry(&w->pending, f->depth, f->name, &head);
    if (extra) buf_add(&w->pending, f->inode->extra, extra);

    int r = 0;
    for (const struct span *s = f->inode->spans; r == 0 && s; s = s->next)
        r = s->listed_fd < 0 ? write_stored_chunks(w, s) : write_listed_chunks(w, s);
    return r;
}

static int write_entry(struct writer *w, const struct source *s, uint32_t entry) {
    const struct found *f = &s->found[entry];
    if (source_is_first_hard_link(s, entry)) return write_inode(w, f);

    const struct listing_head link = {.size = f->inode->entry};
    listing_append_entry(&w->pending, f->depth, f->name, &link);
    return 0;
}

int capture_write_listing(const struct chunks *chunks, const struct source *s, int fd) {
    struct writer w = {.chunks = chunks, .fd = fd};
    buf_init(&w.pending, LISTING_MAX);
    buf_puts(&w.pending, LISTING_MAGIC);

    int r = 0;
    for (uint32_t entry = 0; r == 0 && entry < s->n_found; entry++) {
        r = write_entry(&w, s, entry);
        if (r == 0) r = flush_at_least(&w, FLUSH_BYTES);
    }
    if (r == 0) r = flush_at_least(&w, 0);
    buf_fini(&w.pending);
    return r;
}
