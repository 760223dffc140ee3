// SPDX-License-Identifier: Apache-2.0
/* Finds the chunks of a tree by their IDs, usually in the *base*, an earlier version of another tree. Lookups are thread-safe. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H
#define ORLOP_RUNTIME_SNAPSHOT_BASE_TREE_H

#include <pthread.h>

#include "runtime/snapshot/tag_table.h"
#include "runtime/snapshot/tree_file.h"

struct base_tree {
    struct tree_file file; /* the caller opens it; it may stay closed */
    struct tag_table by_tag;
    pthread_mutex_t lock;
    int index_status; /* 0: not built yet, 1: built; or why that failed */
};

void base_tree_init(struct base_tree *b, const struct snapdir *s);
void base_tree_fini(struct base_tree *b);

/* Returns 1 and a chunk in any file whose keyed ID (digest.h) has this tag, or 0. RET may be NULL. The first call builds the
 * index, so the copy of an unchanged volume needs none. */
must_use int base_tree_find(struct base_tree *b, const struct chunk_fingerprint *tag,
                            struct chunk_location *ret);

#endif
