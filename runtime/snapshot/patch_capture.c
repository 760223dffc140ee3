// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/patch_capture.h"

#include <errno.h>
#include <pthread.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/base_tree.h"
#include "runtime/snapshot/block_hashes.h"
#include "runtime/snapshot/patch.h"

enum { TAG_SLOTS_MIN = 256 };

/* Open addressing. Tags are keyed, so their bits serve as the hash. */
struct tag_set {
    struct chunk_fingerprint *slots; /* zeros: empty */
    size_t n, n_slots;
};

struct patch_capture {
    const struct snapdir *store;
    uint8_t key[FINGERPRINT_KEY_BYTES];
    uint64_t salt; /* of the block hashes */
    struct base_tree base;
    int series;

    pthread_mutex_t lock; /* guards the fields below */
    struct patch_writer writer;
    struct tag_set added;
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

static struct chunk_fingerprint *find_slot(const struct tag_set *s,
                                           const struct chunk_fingerprint *tag) {
    size_t at;
    memcpy(&at, tag, sizeof at);
    for (;; at++) {
        struct chunk_fingerprint *slot = &s->slots[at & (s->n_slots - 1)];
        if (tags_equal(slot, tag) || tags_equal(slot, &no_tag)) return slot;
    }
}

static int grow_set(struct tag_set *s) {
    struct tag_set larger = {.n = s->n, .n_slots = s->n_slots ? 2 * s->n_slots : TAG_SLOTS_MIN};
    larger.slots = mem_array(larger.n_slots, sizeof *larger.slots);
    if (!larger.slots) return -ENOMEM;

    for (size_t i = 0; i < s->n_slots; i++)
        if (!tags_equal(&s->slots[i], &no_tag)) *find_slot(&larger, &s->slots[i]) = s->slots[i];
    mem_free(s->slots);
    *s = larger;
    return 0;
}

/* Returns 1 if TAG is new. */
static int add_to_set(struct tag_set *s, const struct chunk_fingerprint *tag) {
    if (s->n >= s->n_slots / 4 * 3 && grow_set(s) < 0) return -ENOMEM;

    struct chunk_fingerprint *slot = find_slot(s, tag);
    if (tags_equal(slot, tag)) return 0;
    *slot = *tag;
    s->n++;
    return 1;
}

/* Returns 1 if the caller must write the chunk into the patch. */
static int claim_chunk(struct patch_capture *p, const struct chunk_fingerprint *tag) {
    if (base_tree_find(&p->base, tag).chunk) return 0;

    pthread_mutex_lock(&p->lock);
    const int r = add_to_set(&p->added, tag);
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
choose_old_version(const struct patch_capture *p,
                   const struct chunk_version known[static CHUNK_VERSIONS],
                   const struct chunk_version *now) {
    const struct chunk_version *best = NULL;
    int fewest = DELTA_BLOCKS + 1;
    for (const struct chunk_version *v = known; v < known + CHUNK_VERSIONS; v++) {
        const int changed = __builtin_popcountll(delta_changed_blocks(&v->hashes, &now->hashes));
        if (changed >= fewest || !base_tree_find(&p->base, &v->tag).chunk) continue;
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
                                .series = block_hashes_open_series(s, series),
                                .lock = PTHREAD_MUTEX_INITIALIZER,
                                .writer.fd = -1};

    int r = p->series < 0 ? p->series : derive_keys(p);
    if (r == 0 && snapdir_read_tree(s, base, &p->base.listing, NULL) == 0)
        r = base_tree_index(&p->base);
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
    mem_free(p->added.slots);
    mem_free(p);
}

bool patch_capture_base_has(const struct patch_capture *p, const struct snapstore_id *id) {
    return base_tree_find(&p->base, keyed_id_tag(id)).chunk != NULL;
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
    mem_free(steal_ptr(&p->added.slots));
}

int patch_capture_publish(struct patch_capture *p, const struct snapstore_id *tree,
                          struct err *err) {
    return patch_writer_publish(&p->writer, tree, err);
}
