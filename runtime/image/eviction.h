// SPDX-License-Identifier: Apache-2.0
/* The image eviction policy, as pure functions; maintenance.c applies it. */
#ifndef ORLOP_RUNTIME_IMAGE_EVICTION_H
#define ORLOP_RUNTIME_IMAGE_EVICTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct garbage_image {
    bool used;        /* by a task, or a revision names it */
    bool pulled;      /* every name can be pulled again */
    uint64_t idle_ms; /* since its last use */
};

/* Returns the least recently used evictable image, or N if there is none. */
size_t image__pick_eviction_victim(const struct garbage_image *v, size_t n);

/* Returns the bytes to free to get below the disk usage threshold. */
uint64_t image__bytes_above_disk_limit(uint64_t total, uint64_t available);

#endif
