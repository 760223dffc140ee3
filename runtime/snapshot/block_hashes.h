// SPDX-License-Identifier: Apache-2.0
/* Remembers the hashes of the blocks (delta.h) of large files, so that a capture finds the changed blocks of a chunk without
 * having its old data.
 *
 * The file blocks/SERIES/INODE has two versions of each chunk: usually that of the standby's ready copy, and that of the
 * copy in progress, which may fail. It is a cache, and is never synced. A missing version makes the difference larger. A wrong
 * one makes the standby reject the chunk. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_BLOCK_HASHES_H
#define ORLOP_RUNTIME_SNAPSHOT_BLOCK_HASHES_H

#include "proto/base/map.h"
#include "runtime/snapshot/delta.h"
#include "runtime/snapshot/store.h"

enum { CHUNK_VERSIONS = 2 };

struct chunk_version {
    struct chunk_fingerprint tag; /* zeros: unused */
    struct delta_hashes hashes;
};

/* SERIES is the name of the directory's stat cache. Returns a descriptor. */
must_use int block_hashes_open_series(const struct snapdir *s, const char *series);
/* Returns a descriptor, or a negative number if the file is too small to have hashes, or after an error. */
int block_hashes_open(int series, const char *inode, uint64_t file_size);

/* These accept a negative FD, which remembers nothing. Thread-safe for distinct PLACEs. */
void block_hashes_read(int fd, uint64_t place, struct chunk_version ret[static CHUNK_VERSIONS]);
void block_hashes_write(int fd, uint64_t place, size_t slot, const struct chunk_version *v);

/* Deletes the hashes of the inodes that are not keys of INODES. */
void block_hashes_prune(int series, const struct map *inodes);
/* Deletes each series that has no stat cache. */
must_use int block_hashes_sweep(const struct snapdir *s);

#endif
