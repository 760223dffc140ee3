// SPDX-License-Identifier: Apache-2.0
/* Measures the disk usage of a directory tree. Thread-safe. */
#ifndef ORLOP_RUNTIME_FS_USAGE_H
#define ORLOP_RUNTIME_FS_USAGE_H

#include "proto/base/disk.h"

/* Adds to *SUM what PATH below DIRFD occupies. Follows no symlink and stays on PATH's file system.
 * Each name of a hard-linked file adds its share of the bytes. A missing PATH adds nothing. Blocks. */
void disk_usage_add(int dirfd, const char *path, struct disk_usage *sum);

#endif
