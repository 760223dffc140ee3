// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_check.h"

#include "proto/base/log.h"
#include "runtime/linux/reserve.h"

static void refill_disk_reserve(void *) {
    int r = reserve_preallocate_files();
    if (r < 0) log_warn("disk.reserve", "err=\"%s\"", err_text(r));
}

int disk_check(struct core *c, struct disk_space *ret) {
    int r = disk_space_read(c->paths.state, ret);
    if (r < 0) return r;
    /* The margin keeps the refill itself from making the disk full again. */
    struct disk_space half = *ret;
    half.free_bytes /= 2;
    half.free_inodes /= 2;
    if (c->stop != CORE_RUNS || disk_level(&half) == DISK_FULL || !reserve_take_refill_flag())
        return 0;
    core_queue_job(c, CORE_REMOVALS, "", refill_disk_reserve, NULL, NULL);
    return 0;
}
