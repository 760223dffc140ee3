// SPDX-License-Identifier: Apache-2.0
/* Hexadecimal text. It needs only libc, because the static programs use it. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_HEX_H
#define ORLOP_PROTO_BASE_HEX_H

#include <stddef.h>

#include "proto/base/err.h"

/* Writes 2 * N lower-case digits and a NUL. Returns RET. */
char *hex_encode(const void *data, size_t n, char *ret);
/* Decodes the first 2 * N digits of TEXT, in either case, into N bytes. -EINVAL if there are fewer. */
must_use int hex_decode(const char *text, size_t n, void *ret);
/* Returns 0 to 15, or -1. */
int hex_digit(char c);

#endif
