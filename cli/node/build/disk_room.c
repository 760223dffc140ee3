// SPDX-License-Identifier: Apache-2.0
#include "disk_room.h"

#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "runtime/linux/build_cache.h"

enum { TIMEOUT_MS = 60000, POLL_INTERVAL_MS = 100, GAIN_BYTES_MIN = 16 << 20 };

uint64_t disk_room_free_bytes(const struct paths *p) {
    struct disk_space disk;
    return disk_space_read(p->state, &disk) == 0 ? disk.free_bytes : 0;
}

bool disk_room_make(struct client *c, const struct paths *p, uint64_t free_before) {
    if (build_space_request(p) < 0) return false;

    const int64_t deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    while (build_space_is_requested(p) && clock_mono_ms() < deadline_ms)
        if (client_wait(c, POLL_INTERVAL_MS) < 0) return false;
    return disk_room_free_bytes(p) >= free_before + GAIN_BYTES_MIN;
}
