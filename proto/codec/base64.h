// SPDX-License-Identifier: Apache-2.0
/* Base64 (RFC 4648) through OpenSSL, which the static programs do not link. Thread-safe. */
#ifndef ORLOP_PROTO_CODEC_BASE64_H
#define ORLOP_PROTO_CODEC_BASE64_H

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/buf.h"

enum base64_flags {
    BASE64_URL = 1,      /* writes '-' and '_'; reads both alphabets */
    BASE64_UNPADDED = 2, /* writes no '='; reads text with or without it */
    BASE64_WRAPPED = 4,  /* reads text with white space, as in PEM */
    BASE64_JOSE = BASE64_URL | BASE64_UNPADDED,
};

/* The size of the text for N bytes, with padding and a NUL. */
#define BASE64_SIZE(n) (((n) + 2) / 3 * 4 + 1)

/* RET must have BASE64_SIZE(N) bytes. Returns RET. */
char *base64_encode(const void *data, size_t n, unsigned flags, char *ret);
/* Returns TEXT in standard base64 (mem_free), or NULL if out of memory. */
char *base64_of_text(const char *text);
void base64_append(struct buf *to, const void *data, size_t n, unsigned flags);

/* Decodes N characters into at most MAX bytes, and returns their number. -EINVAL, -EFBIG. */
must_use ssize_t base64_decode(const char *text, size_t n, unsigned flags, void *ret, size_t max);

#endif
