// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/base_tree.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

void base_tree_fini(struct base_tree *b) {
    listing_fini(&b->listing);
    mem_free(steal_ptr(&b->entries));
    mem_free(steal_ptr(&b->by_id));
}

/* ---- by path and offset ---- */

/* Pairs the entries below ENTRY of L with those below BASE_ENTRY. Both are sorted by name. */
static void pair_entries(struct base_tree *b, const struct listing *l, uint32_t entry,
                         uint32_t base_entry) {
    const struct listing_entry *now = l->entries, *old = b->listing.entries;
    b->entries[entry] = listing_inode(&b->listing, base_entry);
    for (uint32_t n = entry + 1, o = base_entry + 1;
         n < now[entry].end && o < old[base_entry].end;) {
        const int order = strcmp(now[n].name, old[o].name);
        if (order == 0) pair_entries(b, l, n, o);
        if (order <= 0) n = now[n].end;
        if (order >= 0) o = old[o].end;
    }
}

int base_tree_pair_with(struct base_tree *b, const struct listing *l) {
    if (!b->listing.n) return 0;
    b->entries = mem_array(l->n, sizeof *b->entries);
    if (!b->entries) return -ENOMEM;
    pair_entries(b, l, 0, 0);
    return 0;
}

static int compare_offsets(const void *a, const void *b) {
    const struct listing_chunk *x = a, *y = b;
    return (x->place > y->place) - (x->place < y->place);
}

struct base_chunk base_tree_old_version(const struct base_tree *b, uint32_t entry, uint64_t place) {
    if (!b->entries) return (struct base_chunk){0};

    /* A new file is paired with the root directory, which has no chunks. */
    const struct listing_head *file = b->listing.entries[b->entries[entry]].head;
    size_t n;
    const struct listing_chunk key = {.place = place}, *all = listing_file_chunks(file, &n);
    const struct listing_chunk *old = bsearch(&key, all, n, sizeof *all, compare_offsets);
    if (!old) return (struct base_chunk){0};
    return (struct base_chunk){old, b->entries[entry], listing_chunk_len(file->size, place)};
}

/* ---- by contents ---- */

static int compare_contents(const void *a, const void *b) {
    const struct base_chunk *x = a, *y = b;
    const int order = memcmp(&x->chunk->id, &y->chunk->id, sizeof x->chunk->id);
    return order ? order : (x->len > y->len) - (x->len < y->len);
}

int base_tree_sort_by_id(struct base_tree *b) {
    const struct listing *l = &b->listing;
    if (!l->pieces) return 0;
    b->by_id = mem_array(l->pieces, sizeof *b->by_id);
    if (!b->by_id) return -ENOMEM;

    size_t n = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k);)
        b->by_id[n++] = (struct base_chunk){listing_chunk_at(l, &k), k.entry, k.len};
    qsort(b->by_id, n, sizeof *b->by_id, compare_contents);
    return 0;
}

struct base_chunk base_tree_find(const struct base_tree *b, const struct snapstore_id *id,
                                 uint32_t len) {
    if (!b->by_id) return (struct base_chunk){0};

    const struct listing_chunk wanted = {.id = *id};
    const struct base_chunk key = {.chunk = &wanted, .len = len};
    const struct base_chunk *found =
        bsearch(&key, b->by_id, b->listing.pieces, sizeof key, compare_contents);
    return found ? *found : (struct base_chunk){0};
}
