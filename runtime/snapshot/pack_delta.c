// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/pack_delta.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "runtime/snapshot/delta.h"

struct pack_delta {
    const struct chunks *chunks;
    const struct snapstore_pipe *pipe;
    struct err *err;
    struct listing base; /* empty unless both ends have it */
    uint32_t
        *base_entries;   /* for each entry of the tree, the one with its path in the base, or 0 */
    struct chunk_io old; /* the sender reads the base's chunks into it */
    struct delta_codec *codec;
    uint8_t *encoded; /* the difference of one chunk */
};

static int codec_error(struct err *err, int code) {
    return code == -EBADMSG ? err_say(err, code, "the snapshot was changed or damaged in transit")
                            : err_set(err, code, "cannot transfer the snapshot");
}

/* ---- the base ---- */

static bool load_whole_base(struct pack_delta *d, const struct snapstore_id *id) {
    if (snapdir_read_tree(d->chunks->shelf, id, &d->base, NULL) < 0) return false;
    for (struct listing_cursor k = {0}; listing_next_chunk(&d->base, &k);)
        if (chunks_find(d->chunks, k.id, k.len) == CHUNK_NONE) return false;
    return true;
}

static int agree_on_base(struct pack_delta *d, const struct snapstore_id *id) {
    const uint8_t is_here = load_whole_base(d, id);
    uint8_t is_there = 0;
    int r = d->pipe->write(d->pipe->ctx, &is_here, sizeof is_here, d->err);
    if (r == 0) r = d->pipe->read(d->pipe->ctx, &is_there, sizeof is_there, d->err);
    if (!is_here || !is_there) listing_fini(&d->base);
    return r;
}

int pack_delta_begin(const struct chunks *chunks, const struct snapstore_pipe *pipe,
                     const struct snapstore_id *base, struct pack_delta **ret, struct err *err) {
    struct pack_delta *d = mem_alloc(sizeof *d);
    if (!d) return codec_error(err, -ENOMEM);
    *d = (struct pack_delta){.chunks = chunks,
                             .pipe = pipe,
                             .err = err,
                             .codec = delta_codec_new(),
                             .encoded = mem_alloc(delta_bound(CHUNK_BYTES))};
    const bool allocated = chunk_io_init(&d->old, chunks->shelf) == 0 && d->codec && d->encoded;

    const int r = allocated ? agree_on_base(d, base) : codec_error(err, -ENOMEM);
    if (r < 0)
        pack_delta_free(d);
    else
        *ret = d;
    return r;
}

void pack_delta_free(struct pack_delta *d) {
    if (!d) return;
    listing_fini(&d->base);
    chunk_io_fini(&d->old);
    delta_codec_free(d->codec);
    mem_free(d->base_entries);
    mem_free(d->encoded);
    mem_free(d);
}

/* Pairs the entries below ENTRY of L with those below BASE_ENTRY. Both are sorted by name. */
static void match_entries(struct pack_delta *d, const struct listing *l, uint32_t entry,
                          uint32_t base_entry) {
    const struct listing_entry *new = l->entries, *old = d->base.entries;
    d->base_entries[entry] = listing_inode(&d->base, base_entry);
    for (uint32_t n = entry + 1, o = base_entry + 1;
         n < new[entry].end &&o < old[base_entry].end;) {
        const int order = strcmp(new[n].name, old[o].name);
        if (order == 0) match_entries(d, l, n, o);
        if (order <= 0) n = new[n].end;
        if (order >= 0) o = old[o].end;
    }
}

static int compare_offsets(const void *a, const void *b) {
    const struct listing_chunk *x = a, *y = b;
    return (x->place > y->place) - (x->place < y->place);
}

/* Returns the length of the old version of the chunk at K, which is 0 if the base has none. */
static int read_old_chunk(struct pack_delta *d, const struct listing *l,
                          const struct listing_cursor *k, struct chunk_io *io) {
    if (!d->base.n) return 0;
    if (!d->base_entries) {
        d->base_entries = mem_array(l->n, sizeof *d->base_entries);
        if (!d->base_entries) return codec_error(d->err, -ENOMEM);
        match_entries(d, l, 0, 0);
    }

    /* A new file is paired with the root directory, which has no chunks. */
    const struct listing_head *file = d->base.entries[d->base_entries[k->entry]].head;
    size_t n;
    const struct listing_chunk *all = listing_file_chunks(file, &n);
    const struct listing_chunk *old =
        bsearch(listing_chunk_at(l, k), all, n, sizeof *all, compare_offsets);
    if (!old) return 0;

    const uint32_t len = listing_chunk_len(file->size, old->place);
    const int r = chunks_read(d->chunks, io, chunks_find(d->chunks, &old->id, len), d->err);
    return r < 0 ? r : (int) len;
}

/* ---- differences on the pipe; each stands for PLAIN_LEN bytes ---- */

static void report_saving(const struct pack_delta *d, size_t len, size_t plain_len) {
    if (d->pipe->saved && len < plain_len) d->pipe->saved(d->pipe->ctx, plain_len - len);
}

static int write_difference(const struct pack_delta *d, const void *data, uint32_t len,
                            size_t plain_len) {
    report_saving(d, len, plain_len);
    const int r = d->pipe->write(d->pipe->ctx, &len, sizeof len, d->err);
    return r < 0 ? r : d->pipe->write(d->pipe->ctx, data, len, d->err);
}

/* Returns its length. */
static int read_difference(const struct pack_delta *d, void *data, size_t plain_len) {
    uint32_t len = 0;
    int r = d->pipe->read(d->pipe->ctx, &len, sizeof len, d->err);
    if (r < 0) return r;
    if (len > delta_bound(plain_len)) return codec_error(d->err, -EBADMSG);

    report_saving(d, len, plain_len);
    r = d->pipe->read(d->pipe->ctx, data, len, d->err);
    return r < 0 ? r : (int) len;
}

static struct delta_bytes bytes_of(const struct listing *l) {
    return (struct delta_bytes){l->data, l->len};
}

int pack_delta_send_listing(struct pack_delta *d, const struct listing *l) {
    auto_free void *encoded = mem_alloc(delta_bound(l->len));
    const int r =
        encoded ? delta_encode_listing(bytes_of(&d->base), bytes_of(l), encoded) : -ENOMEM;
    return r < 0 ? codec_error(d->err, r) : write_difference(d, encoded, (uint32_t) r, l->len);
}

int pack_delta_receive_listing(struct pack_delta *d, size_t len, char **ret) {
    auto_free void *encoded = mem_alloc(delta_bound(len));
    auto_free char *data = mem_alloc(len);
    if (!encoded || !data) return codec_error(d->err, -ENOMEM);
    int r = read_difference(d, encoded, len);
    if (r < 0) return r;

    const struct delta_bytes delta = {encoded, (size_t) r};
    r = delta_decode_listing(d->codec, bytes_of(&d->base), delta, data, len);
    if (r < 0) return codec_error(d->err, r);
    *ret = steal_ptr(&data);
    return 0;
}

int pack_delta_send_chunk(struct pack_delta *d, const struct listing *l,
                          const struct listing_cursor *k, const uint8_t *data) {
    const int old_len = read_old_chunk(d, l, k, &d->old);
    if (old_len < 0) return old_len;

    const struct delta_bytes old = {d->old.data, (size_t) old_len}, new = {data, k->len};
    const int r = delta_encode_chunk(d->codec, old, new, d->encoded);
    return r < 0 ? codec_error(d->err, r) : write_difference(d, d->encoded, (uint32_t) r, k->len);
}

int pack_delta_receive_chunk(struct pack_delta *d, const struct listing *l,
                             const struct listing_cursor *k, struct chunk_io *io) {
    const int old_len = read_old_chunk(d, l, k, io);
    if (old_len < 0) return old_len;
    int r = read_difference(d, d->encoded, k->len);
    if (r < 0) return r;

    const struct delta_bytes delta = {d->encoded, (size_t) r};
    r = delta_decode_chunk(d->codec, delta, io->data, (size_t) old_len, k->len);
    return r < 0 ? codec_error(d->err, r) : 0;
}
