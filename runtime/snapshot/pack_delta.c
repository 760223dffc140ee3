// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/pack_delta.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "runtime/snapshot/base_tree.h"
#include "runtime/snapshot/patch.h"

struct pack_delta {
    const struct chunks *chunks;
    const struct snapstore_pipe *pipe;
    struct err *err;
    struct base_tree base; /* empty unless both ends have it */
    struct chunk_io old;   /* the sender reads the base's chunks into it */
    struct delta_codec *codec;
    uint8_t *encoded; /* the difference of one chunk */
};

static int codec_error(struct err *err, int code) {
    return code == -EBADMSG ? err_say(err, code, "the snapshot was changed or damaged in transit")
                            : err_set(err, code, "cannot transfer the snapshot");
}

/* ---- the base ---- */

/* The sender reads the base's chunks from its store. The receiver needs only the listing until it applies the patch. */
static int agree_on_base(struct pack_delta *d, const struct snapstore_id *id, bool sends) {
    const uint8_t is_here = snapdir_read_tree(d->chunks->shelf, id, &d->base.listing, NULL) == 0 &&
                            (!sends || chunks_cover(d->chunks, &d->base.listing));
    uint8_t is_there = 0;
    int r = d->pipe->write(d->pipe->ctx, &is_here, sizeof is_here, d->err);
    if (r == 0) r = d->pipe->read(d->pipe->ctx, &is_there, sizeof is_there, d->err);
    if (!is_here || !is_there) base_tree_fini(&d->base);
    return r;
}

int pack_delta_begin(const struct chunks *chunks, const struct snapstore_pipe *pipe,
                     const struct snapstore_id *base, bool sends, struct pack_delta **ret,
                     struct err *err) {
    struct pack_delta *d = mem_alloc(sizeof *d);
    if (!d) return codec_error(err, -ENOMEM);
    *d = (struct pack_delta){.chunks = chunks,
                             .pipe = pipe,
                             .err = err,
                             .codec = delta_codec_new(),
                             .encoded = mem_alloc(delta_bound(CHUNK_BYTES))};
    const bool allocated = chunk_io_init(&d->old, chunks->shelf) == 0 && d->codec && d->encoded;

    const int r = allocated ? agree_on_base(d, base, sends) : codec_error(err, -ENOMEM);
    if (r < 0)
        pack_delta_free(d);
    else
        *ret = d;
    return r;
}

void pack_delta_free(struct pack_delta *d) {
    if (!d) return;
    base_tree_fini(&d->base);
    chunk_io_fini(&d->old);
    delta_codec_free(d->codec);
    mem_free(d->encoded);
    mem_free(d);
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
    int r = encoded ? base_tree_pair_with(&d->base, l) : -ENOMEM;
    if (r == 0) r = delta_encode_listing(bytes_of(&d->base.listing), bytes_of(l), encoded);
    return r < 0 ? codec_error(d->err, r) : write_difference(d, encoded, (uint32_t) r, l->len);
}

int pack_delta_receive_listing(struct pack_delta *d, size_t len, char **ret) {
    auto_free void *encoded = mem_alloc(delta_bound(len));
    auto_free char *data = mem_alloc(len);
    if (!encoded || !data) return codec_error(d->err, -ENOMEM);
    int r = read_difference(d, encoded, len);
    if (r < 0) return r;

    const struct delta_bytes delta = {encoded, (size_t) r};
    r = delta_decode_listing(d->codec, bytes_of(&d->base.listing), delta, data, len);
    if (r < 0) return codec_error(d->err, r);
    *ret = steal_ptr(&data);
    return 0;
}

int pack_delta_send_chunk(struct pack_delta *d, const struct listing *l,
                          const struct listing_cursor *k, const uint8_t *data) {
    const struct base_chunk was =
        base_tree_old_version(&d->base, k->entry, listing_chunk_at(l, k)->place);
    int r = was.chunk ? chunks_read(d->chunks, &d->old,
                                    chunks_find(d->chunks, &was.chunk->id, was.len), d->err)
                      : 0;
    if (r < 0) return r;

    const struct delta_bytes old = {d->old.data, was.len}, now = {data, k->len};
    r = delta_encode_chunk(d->codec, old, now, d->encoded);
    return r < 0 ? codec_error(d->err, r) : write_difference(d, d->encoded, (uint32_t) r, k->len);
}

/* ---- the receiver's patch ---- */

static int request_missing_chunks(struct pack_delta *d, const struct listing *l, uint8_t *wanted,
                                  uint64_t *bytes) {
    if (base_tree_sort_by_id(&d->base) < 0) return codec_error(d->err, -ENOMEM);

    size_t i = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k); i++) {
        const bool is_here = base_tree_find(&d->base, k.id, k.len).chunk ||
                             chunks_find(d->chunks, k.id, k.len) != CHUNK_NONE;
        if (is_here) continue;
        pack_set_bit(wanted, i);
        *bytes += k.len;
    }
    return d->pipe->write(d->pipe->ctx, wanted, pack_bitmap_bytes(l), d->err);
}

static int receive_differences(struct pack_delta *d, const struct listing *l, const uint8_t *wanted,
                               struct patch_writer *patch) {
    size_t i = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k); i++) {
        if (!pack_has_bit(wanted, i)) continue;
        int r = snapdir_check_cancel(d->chunks->shelf, d->err);
        if (r == 0) r = read_difference(d, d->encoded, k.len);
        if (r < 0) return r;

        const struct delta_bytes difference = {d->encoded, (size_t) r};
        r = patch_writer_add(patch, k.entry, listing_chunk_at(l, &k)->place, difference, d->err);
        if (r < 0) return r;
    }
    return 0;
}

int pack_delta_receive_patch(struct pack_delta *d, const struct snapstore_id *tree,
                             const struct listing *l, uint64_t *bytes) {
    auto_free uint8_t *wanted = mem_zalloc(pack_bitmap_bytes(l));
    if (!wanted) return codec_error(d->err, -ENOMEM);

    struct patch_writer patch;
    int r = patch_writer_begin(&patch, d->chunks->shelf, d->err);
    if (r == 0) r = request_missing_chunks(d, l, wanted, bytes);
    if (r == 0) r = receive_differences(d, l, wanted, &patch);
    if (r == 0) r = patch_writer_publish(&patch, tree, d->err);
    patch_writer_fini(&patch);
    return r;
}
