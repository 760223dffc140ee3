// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_check.h"

#include "proto/base/log.h"
#include "runtime/linux/reserve.h"

static void refill(void *ctx) {
    (void) ctx;
    int r = reserve_fill();
    if (r < 0) log_warn("disk.reserve", "err=\"%s\"", err_text(r));
}

int disk_check(struct core *c, struct disk_space *ret) {
    int r = disk_space_read(c->paths.state, ret);
    if (r < 0) return r;
    /* The margin keeps the refill itself from making the disk full again. */
    struct disk_space half = *ret;
    half.free_bytes /= 2;
    half.free_inodes /= 2;
    if (c->stop != CORE_RUNS || disk_level(&half) == DISK_FULL || !reserve_claim_fill()) return 0;
    core_queue(c, CORE_REMOVALS, "", refill, NULL, NULL);
    return 0;
}
