// SPDX-License-Identifier: Apache-2.0
/* A hash table from the tags of chunks (digest.h) to their locations. It is in a temporary file, because it has an item for each
 * 64 KiB of a volume. Lookups are thread-safe while nothing is added. A tag of zeros is never found. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_TAG_TABLE_H
#define ORLOP_RUNTIME_SNAPSHOT_TAG_TABLE_H

#include "runtime/snapshot/store.h"

struct chunk_location {
    uint64_t at; /* a byte offset in some file */
    uint32_t entry, len;
};

/* Initialize only STORE, and optionally EXPECTED. The first item creates the file. */
struct tag_table {
    const struct snapdir *store;
    uint64_t expected; /* so many items fit without a rebuild */
    uint64_t n, n_buckets;
    int fd;
};

void tag_table_fini(struct tag_table *t); /* it is then empty */

/* Returns 1, or 0 if the table already has TAG. */
must_use int tag_table_add(struct tag_table *t, const struct chunk_fingerprint *tag,
                           struct chunk_location where);
/* Returns 1, or 0 if the table lacks TAG. RET may be NULL. */
must_use int tag_table_find(const struct tag_table *t, const struct chunk_fingerprint *tag,
                            struct chunk_location *ret);

#endif
