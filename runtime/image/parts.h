// SPDX-License-Identifier: Apache-2.0
/* runtime/image/parts.h - blobs on their way from a registry: tmp/parts/HEX.SOURCE.
 *
 * Role     one pull at a time loads a blob from a source, however many want it from there. Who has another source
 *          loads it himself: a stranger's may give a byte a second. What is there stays when the pull ends, or
 *          the agent, or the machine: the next one goes on with it. After PARTS_DAYS it is thrown away.
 * Thread   [pool]. Takes the store's mutex.
 */
#ifndef ORLOP_IMAGE_PARTS_H
#define ORLOP_IMAGE_PARTS_H

#include "runtime/image/store.h"

#define IMAGE_PARTS_NAME "parts"
enum { IMAGE_PARTS_DAYS = 3, IMAGE_SOURCE_MAX = 17 };

/* REGISTRY, as TENANT ("": none) sees it: what one tenant's login or name leads to is nothing to others. */
must_use int image__part_source(const char *tenant, const char *registry,
                                char ret[static IMAGE_SOURCE_MAX]);

struct image_part { /* borrowed */
    const char *hex, *source;
};
/* The file of the blob P, and the right to fill it. -EBUSY: another pull does. */
must_use int image__part_take(struct image_store *s, struct image_part p, int *ret_fd,
                              struct err *err);
/* Give that right back, and the descriptor. KEEP: with what there is. */
void image__part_give(struct image_store *s, struct image_part p, int *fd, bool keep);
/* It is in the store now; nobody else takes it just now, or its file goes with that one. */
void image__part_drop(struct image_store *s, struct image_part p);
void image__parts_expire(struct image_store *s);
/* Of the parts of SOURCE's tenant, from whichever registry, those stay that are being filled, or that WANTED says
 * yes to: it is given names, which begin with the blob's hex, and sizes. */
void image__parts_leave(struct image_store *s, const char *source,
                        bool (*wanted)(void *ctx, const char *name, uint64_t bytes), void *ctx);

#endif
