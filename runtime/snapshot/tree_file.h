// SPDX-License-Identifier: Apache-2.0
/* A listing (listing.h) that stays in its file. Only the names and attributes are read into memory, so its use does not depend
 * on the size of the files. Thread-safe once it is open. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_TREE_FILE_H
#define ORLOP_RUNTIME_SNAPSHOT_TREE_FILE_H

#include "runtime/snapshot/store.h"

/* Where N consecutive struct listing_chunk are in a file. */
struct chunk_table {
    uint64_t at;
    uint32_t n;
};

struct tree_file {
    int fd;
    struct listing outline;     /* the same entries, without their chunks */
    struct chunk_table *tables; /* for each entry; only a regular file's is not empty */
    uint64_t len, pieces, bytes;
};
#define TREE_FILE_CLOSED ((struct tree_file){.fd = -1})

/* T must be closed. It stays closed after a failure, and is then like a tree without entries. */
must_use int tree_file_open(struct tree_file *t, const struct snapdir *s,
                            const struct snapstore_id *id, struct err *err);
/* Validates the listing in FD as listing_parse does, and keeps a duplicate of FD. */
must_use int tree_file_load(struct tree_file *t, int fd, struct err *err);
void tree_file_close(struct tree_file *t);
#define auto_tree_file __attribute__((cleanup(tree_file_close)))

/* As listing_narrow_to_subtree. It reads the whole listing. */
must_use int tree_file_narrow_to_subtree(struct tree_file *t, const char *path, const char *name,
                                         struct err *err);

enum { TABLE_READER_CHUNKS = 64 };

/* Reads a table in sequence. Initialize only the first two fields. */
struct table_reader {
    int fd;
    struct chunk_table unread;
    uint32_t next, n_buffered;
    struct listing_chunk buffered[TABLE_READER_CHUNKS];
};
/* Returns 1, or 0 at the end. */
must_use int table_reader_next(struct table_reader *r, struct listing_chunk *ret);

/* Calls EACH for all chunks of all files, until it returns a negative value. */
typedef int tree_file_chunk_fn(void *ctx, uint32_t entry, const struct listing_chunk *chunk,
                               uint32_t len);
must_use int tree_file_each_chunk(const struct tree_file *t, tree_file_chunk_fn *each, void *ctx);

#endif
