// SPDX-License-Identifier: Apache-2.0
/* Keeps the restored memory of the snapshots that sandboxes were last started from. The next sandbox gets hard links
 * instead of a new copy, which is safe because nothing writes to these files. A failure only causes a cache miss.
 * Runs in the thread pool. */
#ifndef ORLOP_AGENT_SNAPSHOT_MEMORY_CACHE_H
#define ORLOP_AGENT_SNAPSHOT_MEMORY_CACHE_H

#include "runtime/snapshot/snapstore.h"

enum { MEMORY_CACHE_MAX = 4 }; /* per store, and so per tenant */

/* Fills the empty directory TO, durably. Returns false, with TO still empty, if TREE is not cached. */
bool memory_cache_link_if_cached(const struct snapstore *store, const struct snapstore_id *tree,
                                 int to);
/* FROM holds the validated and synced files of TREE. */
void memory_cache_add(const struct snapstore *store, const struct snapstore_id *tree, int from);
/* Removes the memory of all trees except KEEP. */
must_use int memory_cache_sweep(const struct snapstore *store, const struct snapstore_id *keep,
                                size_t n_keep);

#endif
