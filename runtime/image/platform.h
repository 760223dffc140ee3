// SPDX-License-Identifier: Apache-2.0
/* Selects an image from an index by OS, architecture and the highest supported variant. An entry without a platform
 * is the fallback. */
#ifndef ORLOP_IMAGE_PLATFORM_H
#define ORLOP_IMAGE_PLATFORM_H

#include "runtime/image/manifest.h"

struct image_platform {
    char os[16], arch[16];
    int level; /* of amd64: 1 to 4; of arm: 5 to 8; else 0 */
    char variant[16];
};

void image__platform_of_host(struct image_platform *ret);
/* "linux/arm64/v8"; "" is this machine's. -EINVAL. */
must_use int image__platform_parse(const char *text, struct image_platform *ret, struct err *err);

/* Returns the entry of D that best matches P, or NULL. */
const struct image_descriptor *image__platform_choose(const struct image_index_doc *d,
                                                      const struct image_platform *p);

/* "linux/arm64, linux/s390x": those that D is for, each once. */
void image__platform_format_list(const struct image_index_doc *d, char *ret, size_t size);

/* Returns 0 if OS and ARCH match P, or fails like image__platform_mismatch_error. */
must_use int image__platform_check(const struct image_platform *p, const char *os, const char *arch,
                                   int code, struct err *err);
/* Sets a "no image for P" error that lists the available platforms THERE. Returns CODE. */
int image__platform_mismatch_error(const struct image_platform *p, const char *there, int code,
                                   struct err *err);

#endif
