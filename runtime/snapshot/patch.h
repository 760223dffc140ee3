// SPDX-License-Identifier: Apache-2.0
/* A *patch* has the chunks of a tree that its base lacks, as differences (delta.h) from chunks of the base. A capture writes
 * it (patch_capture.h), and a restore combines it with a directory that has the base's files. So neither node stores the
 * tree's data as chunks. Such a tree has keyed IDs (digest.h).
 *
 * It is the file work/HEX.patch, and lasts until a restore has used it or until the next sweep. It is not synced: the restore
 * verifies each chunk that results, and the capture can be repeated. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_PATCH_H
#define ORLOP_RUNTIME_SNAPSHOT_PATCH_H

#include "runtime/snapshot/chunks.h"

/* The file is a sequence of records in any order: this head, then the difference. */
struct patch_head {
    struct chunk_fingerprint chunk, old; /* tags; OLD is zeros if the difference has all blocks */
    uint32_t chunk_len, len;
};
bool patch_head_is_valid(const struct patch_head *h);

/* ---- writing: begin, add, publish, fini ---- */

struct patch_writer {
    const struct snapdir *store;
    struct snapdir_draft draft;
    uint64_t bytes;
};

must_use int patch_writer_begin(struct patch_writer *w, const struct snapdir *s, struct err *err);
must_use int patch_writer_add(struct patch_writer *w, const struct patch_head *head,
                              const void *difference, struct err *err);
must_use int patch_writer_publish(struct patch_writer *w, const struct snapstore_id *tree,
                                  struct err *err);
void patch_writer_fini(struct patch_writer *w); /* also after a failed begin */

bool patch_exists(const struct snapdir *s, const struct snapstore_id *tree);
void patch_remove(const struct snapdir *s, const struct snapstore_id *tree);

/* ---- reading in sequence ---- */

must_use int patch_open_file(const struct snapdir *s, const struct snapstore_id *tree);

struct patch_cursor { /* initialize only FD */
    int fd;
    struct patch_head head;
    uint64_t at; /* of the difference */
};
must_use int patch_cursor_next(struct patch_cursor *k); /* 1, or 0 at the end; -EBADMSG */
must_use int patch_cursor_read_difference(const struct patch_cursor *k, void *ret);

/* ---- restoring ---- */

struct patch;

/* Borrows WHAT's base. *RET is NULL if there is neither a patch nor a base. */
must_use int patch_open(const struct snapdir *s, const struct snapstore_restore *what,
                        struct patch **ret, struct err *err);
void patch_free(struct patch *p); /* NULL allowed */

/* Puts the verified chunk ID into H->data. Thread-safe. -EBADMSG: the patch or the base is missing or damaged. */
must_use int patch_read_chunk(struct patch *p, const struct snapstore_id *id, uint32_t len,
                              struct chunk_io *h, struct err *err);

#endif
