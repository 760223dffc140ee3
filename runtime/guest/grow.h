// SPDX-License-Identifier: Apache-2.0
/* Grows a volume's file system after the node has extended its disk. */
#ifndef ORLOP_GUEST_GROW_H
#define ORLOP_GUEST_GROW_H

#include <stdint.h>

#include "proto/base/err.h"

/* Grows the ext4 file system on DEVICE, mounted at PATH, to BYTES or the size of the device, whichever is less.
 * A larger file system is left unchanged. The resize is journaled, so the next call completes an interrupted one. */
must_use int grow_file_system(const char *device, const char *path, uint64_t bytes,
                              struct err *err);

#endif
