// SPDX-License-Identifier: Apache-2.0
/* Mark-and-sweep garbage collection under an exclusive lock. Trees are deleted before their chunks. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "runtime/snapshot/block_hashes.h"
#include "runtime/snapshot/capture.h"
#include "runtime/snapshot/loose.h"
#include "runtime/snapshot/references.h"

static bool is_gc_root(const struct snapstore_sweep *what, const struct snapstore_id *id) {
    for (size_t i = 0; i < what->n_roots; i++)
        if (snapstore_id_eq(&what->roots[i], id)) return true;
    return false;
}

static int sweep_loose(const struct snapdir *s, const struct snapstore_id *id, struct err *err) {
    int r = loose_remove(s, id);
    return r < 0 ? err_set(err, r, "cannot remove downloaded files") : 0;
}

struct marking {
    struct chunks *chunks;
    bool lacks_chunks;
};

static int mark_chunk_used(void *ctx, uint32_t, const struct listing_chunk *chunk, uint32_t len) {
    struct marking *m = ctx;
    const uint32_t number = chunks_find(m->chunks, &chunk->id, len);
    if (number == CHUNK_NONE)
        m->lacks_chunks = true;
    else
        m->chunks->all[number].used = true;
    return 0;
}

static int mark_tree_chunks_used(const struct snapdir *s, struct chunks *chunks,
                                 const struct snapstore_id *id, struct err *err) {
    auto_tree_file struct tree_file t = TREE_FILE_CLOSED;
    struct marking m = {.chunks = chunks};
    int r = tree_file_open(&t, s, id, err);
    if (r < 0) return r == -EBADMSG ? 0 : r; /* a corrupt tree keeps no chunks alive */

    r = tree_file_each_chunk(&t, mark_chunk_used, &m);
    if (r < 0) return err_set(err, r, "cannot read the list of files");
    /* If the store has all chunks of the tree, the loose files of an abandoned download are redundant. */
    return m.lacks_chunks ? 0 : sweep_loose(s, id, err);
}

static int mark_or_remove_tree(struct chunks *chunks, const struct snapstore_sweep *what,
                               const char *name, struct snapstore_swept *swept, struct err *err) {
    const struct snapdir *s = chunks->shelf;
    struct snapstore_id id;
    struct stat st;
    if (snapstore_id_parse(name, &id) < 0) return 0;
    if (is_gc_root(what, &id)) return mark_tree_chunks_used(s, chunks, &id, err);
    if (fstatat(s->trees, name, &st, 0) < 0) return err_set(err, -errno, "cannot stat %s", name);
    int64_t ms =
        st.st_mtim.tv_sec * 1000 + (st.st_mtim.tv_nsec ? st.st_mtim.tv_nsec / 1000000 : 999);
    if (ms >= what->spare_since_unix_ms) {
        /* A date from a clock that was ahead would spare the tree until that day. */
        if (st.st_mtim.tv_sec > clock_unix_ms() / 1000 && utimensat(s->trees, name, NULL, 0) < 0)
            return err_set(err, -errno, "cannot set the time of %s", name);
        swept->spared++;
        return mark_tree_chunks_used(s, chunks, &id, err);
    }
    int r = sweep_loose(s, &id, err);
    if (r < 0) return r;
    return unlinkat(s->trees, name, 0) < 0 ? err_set(err, -errno, "cannot remove %s", name) : 0;
}

static int sweep_trees(struct chunks *chunks, const struct snapstore_sweep *what,
                       struct snapstore_swept *swept, struct err *err) {
    const struct snapdir *s = chunks->shelf;
    struct strv names = {0};
    int r = snapdir_list_sorted_names(s->trees, SIZE_MAX, &names);
    if (r < 0) err_set(err, r, "cannot read the snapshot store");
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        r = snapdir_check_cancel(s, err);
        if (r == 0) r = mark_or_remove_tree(chunks, what, names.v[i], swept, err);
    }
    strv_fini(&names);
    if (r == 0 && fsync(s->trees) < 0)
        r = err_set(err, -errno, "cannot clean up the snapshot store");
    return r;
}

static int sweep_leftovers(const struct snapdir *s, struct err *err) {
    struct strv names = {0};
    int r = snapdir_list_sorted_names(s->work, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++) r = fd_remove_tree(s->work, names.v[i]);
    strv_fini(&names);
    if (r == 0) r = stat_cache_sweep(s);
    if (r == 0) r = block_hashes_sweep(s);
    if (r == 0) r = references_sweep(s);
    return r < 0 ? err_set(err, r, "cannot clean up the snapshot store") : 0;
}

int snapstore_sweep(const struct snapstore *s, const struct snapstore_sweep *what,
                    struct snapstore_swept *ret, struct err *err) {
    auto_snapdir struct snapdir shelf = SNAPDIR_CLOSED;
    auto_chunks struct chunks *chunks = NULL;
    struct snapstore_swept swept = {0};
    int r = snapdir_open(&shelf, s, SNAPDIR_SWEEP, err);
    if (r == -ENOENT) {
        *ret = swept;
        return 0;
    }
    if (r == 0) r = chunks_open(&shelf, &chunks, err);
    if (r == 0) r = sweep_trees(chunks, what, &swept, err);
    if (r == 0) r = sweep_leftovers(&shelf, err);
    if (r == 0) r = chunks_prune(chunks, err);
    if (r < 0) return r;
    for (const struct chunk *k = chunks->all; k < chunks->all + chunks->n; k++)
        *(k->used ? &swept.kept_bytes : &swept.freed_bytes) += k->is.len;
    *ret = swept;
    return 0;
}
