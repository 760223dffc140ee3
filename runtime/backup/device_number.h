// SPDX-License-Identifier: Apache-2.0
/* Gives the FUSE mount the same device number in every backup.
 *
 * restic stores st_dev with each file, so after a change it uploads all directories again. The kernel assigns the
 * lowest free number, which depends on the running containers. A reservation briefly takes all free numbers below
 * the next multiple of DEVICE_NUMBER_STEP. It is best effort: a failure only makes one backup larger. */
#ifndef ORLOP_RUNTIME_BACKUP_DEVICE_NUMBER_H
#define ORLOP_RUNTIME_BACKUP_DEVICE_NUMBER_H

#include <stddef.h>

enum { DEVICE_NUMBER_STEP = 512 };

struct device_reservation {
    int held[DEVICE_NUMBER_STEP]; /* empty file systems, by ascending number */
    size_t n;
};

void device_numbers_reserve(struct device_reservation *ret);
void device_numbers_release(struct device_reservation *d);

#endif
