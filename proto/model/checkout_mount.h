// SPDX-License-Identifier: Apache-2.0
/* A writable relative bind mount of a Git source becomes a path in a volume, with Mount.of_checkout. If the repository has
 * files at that path, a second mount, of an image, carries them. The node does not mount that image, but updates the volume
 * from it before each start. Pure. */
#ifndef ORLOP_PROTO_MODEL_CHECKOUT_MOUNT_H
#define ORLOP_PROTO_MODEL_CHECKOUT_MOUNT_H

#include "manifest.pb-c.h"
#include "proto/base/str.h"

/* Precedes the target of the volume's mount in that of the image's, because targets must be unique. */
#define CHECKOUT_MOUNT_FILES "/.orlop/checkout"

#define CHECKOUT_MOUNT_IMAGE_PATH "files" /* in the image, as for a read-only copy */
#define CHECKOUT_MOUNT_DIRECTORY                                                                   \
    "checkout" /* starts the subpath; the volume also has the record of the commit's files */

static inline bool checkout_mount_has_files_for(const Orlop__Mount *image,
                                                const Orlop__Mount *volume) {
    return image->of_checkout && str_starts(image->target, CHECKOUT_MOUNT_FILES) &&
           str_eq(image->target + strlen(CHECKOUT_MOUNT_FILES), volume->target);
}

static inline bool checkout_mount_is_in_service(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->of_checkout) return true;
    return false;
}

#endif
