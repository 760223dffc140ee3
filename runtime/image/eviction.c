// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/eviction.h"

enum {
    FULL_PERCENT = 85,
    MIN_IDLE_MS = 3600 * 1000, /* a freshly pulled image may not be deployed yet */
};

/* A recent image may be for a deployment that the leader has not seen yet. For one that the leader lists as superseded, only
 * a client's request since then suggests that: a copy from another node does not. */
static bool may_be_awaited(const struct garbage_image *image, int64_t now_ms) {
    if (!image->superseded_ms) return now_ms - image->last_use_ms < MIN_IDLE_MS;
    return image->requested_ms >= image->superseded_ms &&
           now_ms - image->requested_ms < MIN_IDLE_MS;
}

enum image_garbage image__classify_garbage(const struct garbage_image *image, int64_t now_ms) {
    if (image->used || image->has_own_tag || may_be_awaited(image, now_ms))
        return IMAGE_GARBAGE_NONE;
    if (image->superseded) return image->held ? IMAGE_GARBAGE_OLD_RELEASE : IMAGE_GARBAGE_EXPIRED;

    /* No registry has a built image, and its app may be deployed later. */
    return image->held || image->has_built_tag ? IMAGE_GARBAGE_NONE : IMAGE_GARBAGE_UNUSED;
}

uint64_t image__bytes_above_disk_limit(uint64_t total, uint64_t available) {
    const uint64_t used = total > available ? total - available : 0;
    const uint64_t limit = total / 100 * FULL_PERCENT;
    return used > limit ? used - limit : 0;
}
