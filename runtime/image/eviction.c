// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/eviction.h"

#include "runtime/image/image.h"

enum {
    FULL_PERCENT = 85,
    MIN_IDLE_MS = 3600 * 1000, /* a freshly pulled image may not be deployed yet */
    DEFAULT_IDLE_MS = 7 * 24 * 3600 * 1000,
};

size_t image__pick_eviction_victim(const struct garbage_image *v, size_t n) {
    size_t oldest = n;
    for (size_t i = 0; i < n; i++) {
        if (v[i].used || !v[i].pulled || v[i].idle_ms < MIN_IDLE_MS) continue;
        if (oldest == n || v[i].idle_ms > v[oldest].idle_ms) oldest = i;
    }
    return oldest;
}

uint64_t image__bytes_above_disk_limit(uint64_t total, uint64_t available) {
    const uint64_t used = total > available ? total - available : 0;
    const uint64_t limit = total / 100 * FULL_PERCENT;
    return used > limit ? used - limit : 0;
}

uint64_t image_gc_min_idle_ms(uint64_t excess_bytes) {
    return excess_bytes ? MIN_IDLE_MS : DEFAULT_IDLE_MS;
}
