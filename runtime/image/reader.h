// SPDX-License-Identifier: Apache-2.0
/* Reads untrusted archives into a staging directory. Blocking. An executable links one of two implementations:
 * orlop_image_archive works in process (archive/read.c); orlop_image runs a helper (worker.c), which keeps
 * libarchive out of the agent. */
#ifndef ORLOP_IMAGE_READER_H
#define ORLOP_IMAGE_READER_H

#include "runtime/image/stage.h"

/* Stages the archive in FD, with an index.json. ARRIVED is called once at EOF, before the store is read, to take
 * locks; its failure aborts the import. NAME is a full name, or NULL to use the archive's. */
must_use int image__read_archive(struct image_stage *g, int fd, const char *name,
                                 int (*arrived)(void *ctx, struct err *err), void *ctx,
                                 struct err *err);

/* The archive as it has come so far, unpacked; a file of the stage. */
#define IMAGE_SPOOL_NAME "spool"

/* Stages the layers of a stored image that are not yet unpacked. */
must_use int image__read_layers(struct image_stage *g, const char *manifest_hex, struct err *err);

/* WHAT is "BLOB/DIFF": the staged blob has its digest, and unpacks to the layer DIFF, staged if it is new. */
must_use int image__read_layer(struct image_stage *g, const char *what, struct err *err);

/* Writes the directory ROOT as the staged disk IMAGE_DISK_STAGED. */
#define IMAGE_DISK_STAGED "disk"
must_use int image__make_disk(struct image_stage *g, int root, struct err *err);

#endif
