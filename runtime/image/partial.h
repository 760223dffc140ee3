// SPDX-License-Identifier: Apache-2.0
/* Resumable partial downloads in tmp/parts/HEX.SOURCE. One pull at a time downloads a blob from a source. Sources
 * are independent, so a slow registry cannot stall others. Files survive restarts and expire after IMAGE_PARTS_DAYS.
 * Blocking; takes the store's mutex. */
#ifndef ORLOP_RUNTIME_IMAGE_PARTIAL_H
#define ORLOP_RUNTIME_IMAGE_PARTIAL_H

#include "runtime/image/store.h"

#define IMAGE_PARTS_NAME "parts"
enum { IMAGE_PARTS_DAYS = 3, IMAGE_SOURCE_MAX = 17 };

/* Derives a source ID from REGISTRY and TENANT ("": none), so tenants share no downloads. */
must_use int image__partial_source_hash(const char *tenant, const char *registry,
                                        char ret[static IMAGE_SOURCE_MAX]);

struct image_part { /* borrowed */
    const char *hex, *source;
};
/* Opens and locks P's file. -EBUSY if another pull holds it. */
must_use int image__partial_acquire(struct image_store *s, struct image_part p, int *ret_fd,
                                    struct err *err);
/* Unlocks and closes the file, and deletes it unless KEEP. */
void image__partial_release(struct image_store *s, struct image_part p, int *fd, bool keep);
/* Deletes the file of a committed blob, unless another pull holds it. */
void image__partial_remove_if_idle(struct image_store *s, struct image_part p);
void image__partials_remove_expired(struct image_store *s);
/* Deletes all idle partial downloads of SOURCE's tenant that WANTED rejects. Names start with the blob's hex. */
void image__partials_prune_tenant(struct image_store *s, const char *source,
                                  bool (*wanted)(void *ctx, const char *name, uint64_t bytes),
                                  void *ctx);

#endif
