// SPDX-License-Identifier: Apache-2.0
/* A writable relative bind mount of a Git source becomes a path in a volume, with Mount.of_checkout. If the repository has
 * files at that path, a second mount, of an image, carries them. The node does not mount that image, but updates the volume
 * from it before each start. Pure. */
#ifndef ORLOP_PROTO_MODEL_CHECKOUT_MOUNT_H
#define ORLOP_PROTO_MODEL_CHECKOUT_MOUNT_H

#include <stdbool.h>

#include "manifest.pb-c.h"

/* Precedes the target of the volume's mount in that of the image's, because targets must be unique. */
#define CHECKOUT_MOUNT_FILES "/.orlop/checkout"

static inline bool checkout_mount_is_in_service(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->of_checkout) return true;
    return false;
}

#endif
