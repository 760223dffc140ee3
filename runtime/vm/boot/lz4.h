// SPDX-License-Identifier: Apache-2.0
/* Reads the LZ4 legacy frames of Linux kernels (lz4_Frame_format.md). libarchive does not support them, and
 * liblz4 decodes only their blocks. */
#ifndef ORLOP_VM_BOOT_LZ4_H
#define ORLOP_VM_BOOT_LZ4_H

#include <stddef.h>
#include <stdint.h>

bool lz4_is_legacy(const uint8_t *in, size_t n);

/* Returns the output length, at most SIZE, or -EBADMSG. */
ptrdiff_t lz4_unpack_legacy(const uint8_t *in, size_t n, uint8_t *out, size_t size);

#endif
