// SPDX-License-Identifier: Apache-2.0
/* Decompresses a buffer with libarchive; uncompressed data passes through. */
#ifndef ORLOP_VM_BOOT_UNPACK_H
#define ORLOP_VM_BOOT_UNPACK_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

/* Returns the output length, at most SIZE, or -EBADMSG, -EFBIG or -ENOMEM. */
must_use ptrdiff_t unpack(const void *in, size_t n, void *out, size_t size, struct err *err);

#endif
