// SPDX-License-Identifier: Apache-2.0
/* gzip decompression with ISA-L, several times faster than zlib; without ISA-L, stream.c uses libarchive. Verifies
 * each member and ignores trailing data. The state takes 90 KiB, and the caller must limit the output. Not
 * thread-safe. */
#ifndef ORLOP_IMAGE_GUNZIP_H
#define ORLOP_IMAGE_GUNZIP_H

#include <errno.h>
#include <sys/types.h>

#include "proto/base/err.h"

struct image_gunzip;

/* The next bytes, which stay until the next call; 0 = the end; negative errno. */
typedef ssize_t image_gunzip_source(void *ctx, const void **ret);

#ifdef ORLOP_ISAL
/* -ENOMEM; -ENOSYS: this build has no ISA-L. */
must_use int image__gunzip_new(image_gunzip_source *source, void *ctx, struct image_gunzip **ret);
void image__gunzip_free(struct image_gunzip *g);
/* Fills BUF unless the end comes before; 0 = the end. -EBADMSG: damaged or cut off. */
must_use ssize_t image__gunzip_read(struct image_gunzip *g, void *buf, size_t n, struct err *err);
#else
static inline int image__gunzip_new(image_gunzip_source *, void *, struct image_gunzip **) {
    return -ENOSYS;
}
static inline void image__gunzip_free(struct image_gunzip *) {
}
static inline ssize_t image__gunzip_read(struct image_gunzip *, void *, size_t, struct err *err) {
    return err_set(err, -ENOSYS, "cannot decompress the archive");
}
#endif

#endif
