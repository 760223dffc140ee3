// SPDX-License-Identifier: Apache-2.0
/* Disk space and inodes that the agent reserves for a full disk, because a removal often needs a small write first.
 * Files in STATE/reserve are deleted just before such a write, a few at a time, since whatever filled the disk soon
 * takes the rest.
 * There is one reserve per process, and none without reserve_init. Thread-safe after that call. */
#ifndef ORLOP_RUNTIME_LINUX_RESERVE_H
#define ORLOP_RUNTIME_LINUX_RESERVE_H

#include "proto/base/paths.h"

enum reserve_use {
    RESERVE_FOR_REMOVAL,
    RESERVE_FOR_START, /* leaves the last quarter of the reserve to removals */
};

void reserve_init(const struct paths *p);

/* Frees enough for a few small files, unless the disk has that much or the reserve is used up. Blocks. */
void reserve_release_space_if_full(enum reserve_use use);

/* True once after reserve_init, and once after files were deleted: the caller then runs reserve_preallocate_files. */
bool reserve_take_refill_flag(void);
must_use int reserve_preallocate_files(void); /* blocks */

#endif
