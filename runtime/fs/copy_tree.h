// SPDX-License-Identifier: Apache-2.0
/* Populates a new volume with the image's files at its mount point. Thread-safe; blocks. */
#ifndef ORLOP_RUNTIME_FS_COPY_TREE_H
#define ORLOP_RUNTIME_FS_COPY_TREE_H

#include "proto/base/err.h"

/* Copies the directory PATH below ROOT into the empty directory TO: files, directories, symlinks and FIFOs, with
 * hard links, holes, owners, modes, times and xattrs, including those of PATH itself. Skips devices and sockets.
 * Never escapes either tree. A missing PATH is success. */
must_use int copy_image_directory(int root, const char *path, int to, struct err *err);

bool copy_directory_is_empty(const char *folder); /* false if it does not exist */
/* Populates the existing directory TO if it is empty, as Docker does on a volume's first use. ROOT -1 copies
 * nothing. */
must_use int copy_image_dir_if_volume_empty(int root, const char *path, const char *to,
                                            struct err *err);

#endif
