// SPDX-License-Identifier: Apache-2.0
/* Finds the chunks of a tree by their IDs, usually in the *base*, an earlier version of another tree. Pure. Lookups are
 * thread-safe. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H
#define ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H

#include "runtime/snapshot/digest.h"
#include "runtime/snapshot/listing.h"

struct base_chunk {
    const struct listing_chunk *chunk; /* NULL: not found */
    uint32_t entry, len;
};

struct base_tree {
    struct listing listing; /* the caller fills it; it may stay empty */
    struct base_chunk *by_tag;
};

void base_tree_fini(struct base_tree *b);

must_use int base_tree_index(struct base_tree *b); /* -ENOMEM */
/* After base_tree_index: a chunk in any file whose keyed ID (digest.h) has this tag. */
struct base_chunk base_tree_find(const struct base_tree *b, const struct chunk_fingerprint *tag);

#endif
