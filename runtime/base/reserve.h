// SPDX-License-Identifier: Apache-2.0
/* runtime/base/reserve.h - disk space and inodes that the agent sets aside for a full disk.
 *
 * Role     removing something often needs a small write first. STATE/reserve holds files that are deleted
 *          just before such a write, a few at a time: whatever filled the disk soon takes the rest.
 * Thread   [any] after reserve_init. There is one reserve per process; without reserve_init there is none.
 * See      tests/integration/disk_recovery.sh
 */
#ifndef ORLOP_BASE_RESERVE_H
#define ORLOP_BASE_RESERVE_H

#include <stdbool.h>

#include "paths.h"

enum reserve_use {
    RESERVE_FOR_REMOVAL,
    RESERVE_FOR_START, /* leaves the last quarter of the reserve to removals */
};

void reserve_init(const struct paths *p);

/* Frees enough for a few small files, unless the disk has that much or the reserve is used up. Blocks. */
void reserve_draw(enum reserve_use use);

/* True once after reserve_init, and once after files were deleted: the caller then runs reserve_fill. */
bool reserve_claim_fill(void);
must_use int reserve_fill(void); /* blocks */

#endif
