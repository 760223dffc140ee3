// SPDX-License-Identifier: Apache-2.0
/* The staging directory of an import: tmp/N/ with blobs "b.HEX" and layers "l.HEX", invisible until committed.
 * Blocking; one owner. Commits and lookups need the store's ingest lock. */
#ifndef ORLOP_IMAGE_STAGE_H
#define ORLOP_IMAGE_STAGE_H

#include <stddef.h>

#include "proto/base/err.h"
#include "runtime/image/digest.h"
#include "runtime/image/store.h"

struct image_stage {
    struct image_store *store;
    int dir; /* -1: none */
    char name[24];
    uint64_t room; /* remaining tenant quota in bytes; 0: unlimited */
    bool
        foreign; /* tenant import: reuses only data that the archive contains; new data is private */
};

must_use int image__stage_open(struct image_store *s, struct image_stage *ret, struct err *err);
void image__stage_discard(struct image_stage *g); /* also after a commit, and twice */

/* Initializes a budget from the store's limits and the remaining quota. */
void image__stage_budget(const struct image_stage *g, struct image_budget *ret);

/* Reads the staged index after the helper has exited. */
must_use int image__stage_index(struct image_stage *g, struct image_index *ret, struct err *err);

/* A new file NAME in the stage, readable and writable. */
must_use int image__stage_file(struct image_stage *g, const char *name, struct err *err);
/* Renames the staged file NAME to the blob HEX. */
must_use int image__stage_adopt(struct image_stage *g, const char *name, const char *hex,
                                struct err *err);
must_use int image__stage_document(struct image_stage *g, const char *text, size_t n,
                                   char ret_hex[static IMAGE_HEX_MAX], struct err *err);
/* Hard-links FD as the staged blob HEX. -EEXIST if present. */
must_use int image__stage_link(struct image_stage *g, int fd, const char *hex);
/* A blob for reading, of the stage or of the store; -ENOENT. */
int image__stage_blob(struct image_stage *g, const char *hex);
/* Does the staged blob HEX have its digest? -EBADMSG. */
must_use int image__stage_check(struct image_stage *g, const char *hex);
bool image__stage_has_own_blob(struct image_stage *g, const char *hex); /* not only the store */
bool image__stage_has_layer(struct image_stage *g, const char *hex);
/* Returns the quota charge of a staged layer, or 0 if it is not staged. */
uint64_t image__stage_layer_bytes(struct image_stage *g, const char *hex);
/* An empty directory for the layer; its descriptor. */
must_use int image__stage_layer(struct image_stage *g, const char *hex, struct err *err);
/* Opens an unpacked layer in the stage or the store; -ENOENT. */
int image__stage_open_layer(struct image_stage *g, const char *hex);

/* Make everything durable, then move it into the store. After a failure the store may hold some of
 * it: the caller collects garbage. */
must_use int image__stage_commit(struct image_stage *g, struct err *err);

#endif
