// SPDX-License-Identifier: Apache-2.0
/* tests/lib/power.h - a power cut at any step of what writes files in one directory.
 *
 *   In a process of its own: power_begin(dirfd, step, seed); write. Before its STEP-th write, sync, rename, link or unlink
 *   the power is cut: the directory becomes what a disk may have of it, and the process ends with POWER_CUT. Of what was
 *   written since a file was synced each sector of 512 bytes is there or not, in any order; of names that were changed since
 *   the directory was synced, the first few are there.
 *
 * Takes the place of libc's functions in the program that it is linked to. */
#ifndef ORLOP_TESTS_POWER_H
#define ORLOP_TESTS_POWER_H

#include <stdint.h>

enum { POWER_CUT = 99 };

void power_begin(int dirfd, unsigned step, uint64_t seed);
/* Before power_begin: the process is killed at that step instead, and the directory stays as it is. */
void power_only_kill(void);

#endif
