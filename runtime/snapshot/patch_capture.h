// SPDX-License-Identifier: Apache-2.0
/* Turns the chunks that a capture reads from one directory into a patch (patch.h), instead of storing them. A chunk that
 * the base has costs only its keyed ID. Of any other, the blocks that differ from its old version are compressed. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PATCH_CAPTURE_H
#define ORLOP_RUNTIME_SNAPSHOT_PATCH_CAPTURE_H

#include "proto/base/map.h"
#include "runtime/snapshot/chunks.h"

struct patch_capture;

/* A BASE that the store lacks counts as empty. SERIES: see block_hashes.h. */
must_use int patch_capture_begin(const struct snapdir *s, const struct snapstore_id *base,
                                 const char *series, struct patch_capture **ret, struct err *err);
void patch_capture_free(struct patch_capture *p); /* discards an unpublished patch; NULL allowed */

bool patch_capture_base_is(const struct patch_capture *p, const struct snapstore_id *tree);
bool patch_capture_base_has(struct patch_capture *p, const struct snapstore_id *chunk);
/* The size of the blocks in the patch, before compression. Not while chunks are added. */
uint64_t patch_capture_changed_bytes(const struct patch_capture *p);

/* Returns a descriptor for patch_capture_add, which may be negative. */
int patch_capture_open_hashes(const struct patch_capture *p, const char *inode, uint64_t file_size);
/* Adds H->data, which is chunk PLACE of the file with HASHES. Thread-safe. */
must_use int patch_capture_add(struct patch_capture *p, struct chunk_io *h, uint32_t len,
                               int hashes, uint64_t place, struct snapstore_id *ret,
                               struct err *err);

/* After the last chunk: frees memory, and forgets the files that are not keys of INODES. */
void patch_capture_end_input(struct patch_capture *p, const struct map *inodes);
must_use int patch_capture_publish(struct patch_capture *p, const struct snapstore_id *tree,
                                   struct err *err);

#endif
