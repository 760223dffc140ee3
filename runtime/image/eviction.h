// SPDX-License-Identifier: Apache-2.0
/* The image eviction policy, as pure functions; prune.c applies it. */
#ifndef ORLOP_RUNTIME_IMAGE_EVICTION_H
#define ORLOP_RUNTIME_IMAGE_EVICTION_H

#include <stddef.h>
#include <stdint.h>

#include "runtime/image/image.h"

struct garbage_image {
    bool used;           /* by a task or a transfer on this node */
    bool held;           /* by something in the cluster state, such as a revision */
    bool superseded;     /* only releases before an app's previous one have used it */
    bool has_own_tag;    /* a person has tagged or imported it */
    bool has_built_tag;  /* a build has tagged it */
    int64_t last_use_ms; /* Unix time */
    int64_t
        requested_ms; /* likewise: when a client last pulled, imported or resolved it; 0: unknown */
    int64_t superseded_ms; /* likewise; 0: unknown, or it is not superseded */
};

enum image_garbage image__classify_garbage(const struct garbage_image *image, int64_t now_ms);

/* Returns the bytes to free to get below the disk usage threshold. */
uint64_t image__bytes_above_disk_limit(uint64_t total, uint64_t available);

#endif
