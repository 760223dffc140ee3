// SPDX-License-Identifier: Apache-2.0
/* A decompressing, hashing reader. Detects one level of gzip or zstd, and xz or bzip2 for imported archives; other
 * data passes through. The hash covers the output (a layer's diff ID).
 * Enforces image_limits.ratio; the caller charges the bytes. libarchive rejects zstd windows above 128 MiB and xz
 * above 1 GiB. Blocking; not thread-safe. */
#ifndef ORLOP_IMAGE_STREAM_H
#define ORLOP_IMAGE_STREAM_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"
#include "runtime/image/digest.h"
#include "runtime/image/limits.h"

struct image_stream;

/* Reads FD (borrowed) from where it stands. BUDGET is borrowed until the stream is freed. */
must_use int image__stream_new(int fd, const struct image_budget *budget, struct image_stream **ret,
                               struct err *err);
must_use int image__stream_new_archive(int fd, const struct image_budget *budget,
                                       struct image_stream **ret, struct err *err);
void image__stream_free(struct image_stream *s);
bool image__stream_is_packed(const struct image_stream *s); /* if so, truncation is detected */

/* At most N bytes; 0 = the end. -EBADMSG: damaged data; -EFBIG: expands too much. */
must_use ssize_t image__stream_read(struct image_stream *s, void *buf, size_t n, struct err *err);

/* Like image__stream_new, and also hashes the compressed input. */
must_use int image__stream_new_checked(int fd, const struct image_budget *budget,
                                       struct image_stream **ret, struct err *err);
/* Returns the hash of the whole input file, after EOF. */
must_use int image__stream_input(struct image_stream *s, char ret_hex[static IMAGE_HEX_MAX],
                                 struct err *err);

/* Reads at most MAX more bytes to EOF and returns the hash of the output. */
must_use int image__stream_end(struct image_stream *s, uint64_t max,
                               char ret_hex[static IMAGE_HEX_MAX], struct err *err);

static inline void image__auto_stream(struct image_stream **s) {
    image__stream_free(*s);
}
#define auto_stream __attribute__((cleanup(image__auto_stream)))

#endif
