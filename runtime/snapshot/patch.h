// SPDX-License-Identifier: Apache-2.0
/* A *patch* has the differences (delta.h) between a tree and its base, as they were received. A restore combines it with a
 * directory that has the base's files, so the tree's data is never written into the store's chunks.
 *
 * It is the file work/HEX.patch, and lasts until a restore has used it or until the next sweep. It is not synced: the restore
 * verifies each chunk that results, and the sender can repeat the transfer. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PATCH_H
#define ORLOP_RUNTIME_SNAPSHOT_PATCH_H

#include "runtime/snapshot/delta.h"
#include "runtime/snapshot/store.h"

/* ---- writing: begin, add the chunks in the order of the listing, publish, fini ---- */

struct patch_writer {
    const struct snapdir *store;
    char draft[SNAPDIR_NAME_MAX];
    int fd;
    uint64_t bytes;
};

must_use int patch_writer_begin(struct patch_writer *w, const struct snapdir *s, struct err *err);
must_use int patch_writer_add(struct patch_writer *w, uint32_t entry, uint64_t place,
                              struct delta_bytes difference, struct err *err);
must_use int patch_writer_publish(struct patch_writer *w, const struct snapstore_id *tree,
                                  struct err *err);
void patch_writer_fini(struct patch_writer *w); /* also after a failed begin */

bool patch_exists(const struct snapdir *s, const struct snapstore_id *tree);
void patch_remove(const struct snapdir *s, const struct snapstore_id *tree);

/* ---- reading ---- */

struct patch;

/* Borrows L, the listing of WHAT->tree, and WHAT's base. *RET is NULL if there is neither a patch nor a base. */
must_use int patch_open(const struct snapdir *s, const struct snapstore_restore *what,
                        const struct listing *l, struct patch **ret, struct err *err);
void patch_free(struct patch *p); /* NULL allowed */

/* Puts the verified chunk C of ENTRY into DATA, which has room for CHUNK_BYTES. Thread-safe. -EBADMSG: the patch or the base
 * is missing or damaged. */
must_use int patch_read_chunk(struct patch *p, uint32_t entry, const struct listing_chunk *c,
                              uint8_t *data, struct err *err);

#endif
