// SPDX-License-Identifier: Apache-2.0
/* Finds chunks in the *base*, an earlier version of a tree. Pure. The lookups are thread-safe. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H
#define ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H

#include "runtime/snapshot/listing.h"

struct base_chunk {
    const struct listing_chunk *chunk; /* NULL: not found */
    uint32_t entry, len;
};

struct base_tree {
    struct listing listing; /* the caller fills it; it may stay empty */
    uint32_t *entries; /* for each entry of the new tree, the one with its path in the base, or 0 */
    struct base_chunk *by_id;
};

void base_tree_fini(struct base_tree *b);

must_use int base_tree_pair_with(struct base_tree *b, const struct listing *l); /* -ENOMEM */
/* After base_tree_pair_with: the chunk with the same path and offset as chunk PLACE of ENTRY. */
struct base_chunk base_tree_old_version(const struct base_tree *b, uint32_t entry, uint64_t place);

must_use int base_tree_sort_by_id(struct base_tree *b); /* -ENOMEM */
/* After base_tree_sort_by_id: a chunk with these contents, in any file. */
struct base_chunk base_tree_find(const struct base_tree *b, const struct snapstore_id *id,
                                 uint32_t len);

#endif
