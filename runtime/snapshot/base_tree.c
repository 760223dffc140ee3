// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/base_tree.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"

void base_tree_fini(struct base_tree *b) {
    listing_fini(&b->listing);
    mem_free(steal_ptr(&b->by_tag));
}

static int compare_tag_with_chunk(const void *tag, const void *chunk) {
    return memcmp(tag, keyed_id_tag(&((const struct base_chunk *) chunk)->chunk->id),
                  FINGERPRINT_BYTES);
}

static int compare_chunks(const void *a, const void *b) {
    return compare_tag_with_chunk(keyed_id_tag(&((const struct base_chunk *) a)->chunk->id), b);
}

int base_tree_index(struct base_tree *b) {
    const struct listing *l = &b->listing;
    if (!l->pieces) return 0;
    b->by_tag = mem_array(l->pieces, sizeof *b->by_tag);
    if (!b->by_tag) return -ENOMEM;

    size_t n = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k);)
        b->by_tag[n++] = (struct base_chunk){listing_chunk_at(l, &k), k.entry, k.len};
    qsort(b->by_tag, n, sizeof *b->by_tag, compare_chunks);
    return 0;
}

struct base_chunk base_tree_find(const struct base_tree *b, const struct chunk_fingerprint *tag) {
    if (!b->by_tag) return (struct base_chunk){0};

    const struct base_chunk *found =
        bsearch(tag, b->by_tag, b->listing.pieces, sizeof *found, compare_tag_with_chunk);
    return found ? *found : (struct base_chunk){0};
}
