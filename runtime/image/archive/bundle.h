// SPDX-License-Identifier: Apache-2.0
/* Random access by name to the members of an OCI or Docker tar archive, indexed in one pass. Symlinks resolve within
 * the archive. Duplicate names are rejected. With more than IMAGE_MEMBERS_MAX members, `overflow` is set and the
 * archive can only be a root file system. Blocking; not thread-safe. */
#ifndef ORLOP_IMAGE_BUNDLE_H
#define ORLOP_IMAGE_BUNDLE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/map.h"
#include "runtime/image/digest.h"
#include "runtime/image/limits.h"

struct image_bundle {
    int fd;             /* borrowed */
    struct map members; /* clean name -> struct member */
    bool overflow, empty;
    char duplicate[IMAGE_NAME_BYTES_MAX + 1]; /* "" = none */
};

must_use int image__bundle_init(struct image_bundle *b, int fd, struct err *err);
void image__bundle_fini(struct image_bundle *b);

bool image__bundle_has(const struct image_bundle *b, const char *name); /* a regular file */

/* The whole member, at most MAX bytes, NUL-terminated; mem_free. -ENOENT, -EFBIG. */
must_use int image__bundle_read(const struct image_bundle *b, const char *name, size_t max,
                                char **ret, size_t *ret_n, struct err *err);

/* Write the member to OUT_FD; its size and hash. BUDGET gives the bytes. */
must_use int image__bundle_copy(const struct image_bundle *b, const char *name, int out_fd,
                                struct image_budget *budget, uint64_t *ret_n,
                                char ret_hex[static IMAGE_HEX_MAX], struct err *err);

#endif
