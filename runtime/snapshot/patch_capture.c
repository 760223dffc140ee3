// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/patch_capture.h"

#include <errno.h>
#include <pthread.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/base_tree.h"
#include "runtime/snapshot/block_hashes.h"
#include "runtime/snapshot/patch.h"

struct patch_capture {
    const struct snapdir *store;
    uint8_t key[FINGERPRINT_KEY_BYTES];
    uint64_t salt; /* of the block hashes */
    struct snapstore_id base_id;
    struct base_tree base;
    int series;

    pthread_mutex_t lock; /* guards the fields below */
    struct patch_writer writer;
    struct tag_table added;
    uint64_t changed_bytes;
};

static int capture_error(struct err *err, int code) {
    return err_set(err, code, "cannot record the changes of a file");
}

/* ---- the chunks in the patch; a later pass reads most of them again ---- */

static const struct chunk_fingerprint no_tag;

static bool tags_equal(const struct chunk_fingerprint *a, const struct chunk_fingerprint *b) {
    return memcmp(a, b, sizeof *a) == 0;
}

/* Returns 1 if the caller must write the chunk into the patch. */
static int claim_chunk(struct patch_capture *p, const struct chunk_fingerprint *tag) {
    const int in_base = base_tree_find(&p->base, tag, NULL);
    if (in_base != 0) return in_base < 0 ? in_base : 0;

    pthread_mutex_lock(&p->lock);
    const int r = tag_table_add(&p->added, tag, (struct chunk_location){0});
    pthread_mutex_unlock(&p->lock);
    return r;
}

/* ---- one chunk ---- */

static bool has_version(const struct chunk_version known[static CHUNK_VERSIONS],
                        const struct chunk_fingerprint *tag) {
    for (size_t i = 0; i < CHUNK_VERSIONS; i++)
        if (tags_equal(&known[i].tag, tag)) return true;
    return false;
}

/* The version in the base from which the fewest blocks of NOW differ, or NULL. */
static const struct chunk_version *
choose_old_version(struct patch_capture *p, const struct chunk_version known[static CHUNK_VERSIONS],
                   const struct chunk_version *now) {
    const struct chunk_version *best = NULL;
    int fewest = DELTA_BLOCKS + 1;
    for (const struct chunk_version *v = known; v < known + CHUNK_VERSIONS; v++) {
        const int changed = __builtin_popcountll(delta_changed_blocks(&v->hashes, &now->hashes));
        if (changed >= fewest || base_tree_find(&p->base, &v->tag, NULL) != 1) continue;
        best = v;
        fewest = changed;
    }
    return best;
}

static int write_difference(struct patch_capture *p, struct chunk_io *h, uint32_t len,
                            const struct chunk_version *old, const struct chunk_version *now,
                            struct err *err) {
    const delta_mask changed =
        old ? delta_changed_blocks(&old->hashes, &now->hashes) : DELTA_ALL_BLOCKS;
    struct delta_bytes difference;
    if (!h->codec) h->codec = delta_codec_new();
    if (!h->codec ||
        delta_encode_chunk(h->codec, (struct delta_bytes){h->data, len}, changed, &difference) < 0)
        return capture_error(err, -ENOMEM);

    const struct patch_head head = {.chunk = now->tag,
                                    .old = old ? old->tag : no_tag,
                                    .chunk_len = len,
                                    .len = (uint32_t) difference.len};
    pthread_mutex_lock(&p->lock);
    p->changed_bytes += delta_masked_bytes(changed, len);
    const int r = patch_writer_add(&p->writer, &head, difference.data, err);
    pthread_mutex_unlock(&p->lock);
    return r;
}

int patch_capture_add(struct patch_capture *p, struct chunk_io *h, uint32_t len, int hashes,
                      uint64_t place, struct snapstore_id *ret, struct err *err) {
    int r = keyed_id_compute(&h->keyed, p->key, h->data, len, ret);
    const int is_new = r < 0 ? r : claim_chunk(p, keyed_id_tag(ret));
    if (is_new < 0) return capture_error(err, is_new);

    struct chunk_version known[CHUNK_VERSIONS], now = {.tag = *keyed_id_tag(ret)};
    block_hashes_read(hashes, place, known);
    const bool must_remember = hashes >= 0 && !has_version(known, &now.tag);
    if (!is_new && !must_remember) return 0;

    if (hashes >= 0) delta_hash_blocks(p->salt, (struct delta_bytes){h->data, len}, &now.hashes);
    const struct chunk_version *old = choose_old_version(p, known, &now);
    /* The old version stays, because this copy may fail. */
    if (must_remember) block_hashes_write(hashes, place, old == &known[0] ? 1 : 0, &now);
    return is_new ? write_difference(p, h, len, old, &now, err) : 0;
}

/* ---- the capture ---- */

/* The key of the IDs goes to the standby, so it is not the store's own. */
static int derive_keys(struct patch_capture *p) {
    struct snapstore_id derived;
    static_assert(sizeof derived >= sizeof p->key + sizeof p->salt, "one digest has both");
    const int r = snapstore__digest(p->store->key, sizeof p->store->key, &derived);
    if (r < 0) return r;

    memcpy(p->key, derived.v, sizeof p->key);
    memcpy(&p->salt, derived.v + sizeof p->key, sizeof p->salt);
    return 0;
}

int patch_capture_begin(const struct snapdir *s, const struct snapstore_id *base,
                        const char *series, struct patch_capture **ret, struct err *err) {
    struct patch_capture *p = mem_alloc(sizeof *p);
    if (!p) return capture_error(err, -ENOMEM);
    *p = (struct patch_capture){.store = s,
                                .base_id = *base,
                                .series = block_hashes_open_series(s, series),
                                .lock = PTHREAD_MUTEX_INITIALIZER,
                                .writer.draft = SNAPDIR_NO_DRAFT,
                                .added.store = s};
    base_tree_init(&p->base, s);
    (void) tree_file_open(&p->base.file, s, base, NULL);

    int r = p->series < 0 ? p->series : derive_keys(p);
    r = r < 0 ? capture_error(err, r) : patch_writer_begin(&p->writer, s, err);
    if (r < 0)
        patch_capture_free(p);
    else
        *ret = p;
    return r;
}

void patch_capture_free(struct patch_capture *p) {
    if (!p) return;
    base_tree_fini(&p->base);
    fd_close(&p->series);
    patch_writer_fini(&p->writer);
    tag_table_fini(&p->added);
    mem_free(p);
}

bool patch_capture_base_is(const struct patch_capture *p, const struct snapstore_id *tree) {
    return p->base.file.fd >= 0 && snapstore_id_eq(&p->base_id, tree);
}

bool patch_capture_base_has(struct patch_capture *p, const struct snapstore_id *chunk) {
    return base_tree_find(&p->base, keyed_id_tag(chunk), NULL) == 1;
}

uint64_t patch_capture_changed_bytes(const struct patch_capture *p) {
    return p->changed_bytes;
}

int patch_capture_open_hashes(const struct patch_capture *p, const char *inode,
                              uint64_t file_size) {
    return block_hashes_open(p->series, inode, file_size);
}

void patch_capture_end_input(struct patch_capture *p, const struct map *inodes) {
    block_hashes_prune(p->series, inodes);
    base_tree_fini(&p->base);
    tag_table_fini(&p->added);
}

int patch_capture_publish(struct patch_capture *p, const struct snapstore_id *tree,
                          struct err *err) {
    return patch_writer_publish(&p->writer, tree, err);
}
