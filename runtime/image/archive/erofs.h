// SPDX-License-Identifier: Apache-2.0
/* Writes an image's files as an uncompressed EROFS disk (Linux 5.4 format) for micro-VMs: superblock, data, inodes.
 * Files are block-aligned, so that a guest reads them without copying. Runs in helpers. See fs/erofs/erofs_fs.h
 * in Linux. */
#ifndef ORLOP_IMAGE_EROFS_H
#define ORLOP_IMAGE_EROFS_H

#include "runtime/image/limits.h"

/* Writes the tree ROOT, which must not change, to the empty file OUT. */
must_use int image__write_erofs(int root, int out, struct image_budget *budget, struct err *err);
/* The same, for a disk whose root has one entry: the regular file or directory SOURCE. NAME begins with a letter. */
must_use int image__write_erofs_single_entry(int source, const char *name, int out,
                                             struct image_budget *budget, struct err *err);

#endif
