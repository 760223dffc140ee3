// SPDX-License-Identifier: Apache-2.0
/* runtime/image/platform.h - which image of an index is for a machine.
 *
 * Role     by os, architecture and variant, never by position: of x86-64's levels and of the generations of
 *          ARM the highest that the machine runs. An entry without platform is taken when no other fits.
 * Thread   [any].
 */
#ifndef ORLOP_IMAGE_PLATFORM_H
#define ORLOP_IMAGE_PLATFORM_H

#include "runtime/image/manifest.h"

struct image_platform {
    char os[16], arch[16];
    int level; /* of amd64: 1 to 4; of arm: 5 to 8; else 0 */
    char variant[16];
};

void image__platform_own(struct image_platform *ret);
/* "linux/arm64/v8"; "" is this machine's. -EINVAL. */
must_use int image__platform_parse(const char *text, struct image_platform *ret, struct err *err);

/* Of D's entries; NULL: none fits. */
const struct image_descriptor *image__platform_choose(const struct image_index_doc *d,
                                                      const struct image_platform *p);

/* "linux/arm64, linux/s390x": those that D is for, each once. */
void image__platform_list(const struct image_index_doc *d, char *ret, size_t size);

/* 0 when an image whose config says OS and ARCH is for P; else as the next. */
must_use int image__platform_check(const struct image_platform *p, const char *os, const char *arch,
                                   int code, struct err *err);
/* Says that an image has nothing for P; THERE is what it has, as image__platform_list writes it. Returns CODE. */
int image__platform_refuse(const struct image_platform *p, const char *there, int code,
                           struct err *err);

#endif
