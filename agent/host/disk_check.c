// SPDX-License-Identifier: Apache-2.0
#include "agent/host/disk_check.h"

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "runtime/linux/reserve.h"

struct refill {
    uv_work_t work;
    struct core *core;
    int result;
};

static void run_refill(uv_work_t *w) {
    container_of(w, struct refill, work)->result = reserve_fill();
}

static void refill_done(uv_work_t *w, int status) {
    struct refill *j = container_of(w, struct refill, work);
    (void) status;
    if (j->result < 0) log_warn("disk.reserve", "err=\"%s\"", err_text(j->result));
    j->core->jobs--;
    mem_free(j);
}

int disk_check(struct core *c, struct disk_space *ret) {
    int r = disk_space_read(c->paths.state, ret);
    if (r < 0) return r;
    /* The margin keeps the refill itself from making the disk full again. */
    struct disk_space half = *ret;
    half.free_bytes /= 2;
    half.free_inodes /= 2;
    if (c->stop != CORE_RUNS || disk_level(&half) == DISK_FULL || !reserve_claim_fill()) return 0;
    struct refill *j = core_must(mem_zalloc(sizeof *j));
    j->core = c;
    core_queue(c, CORE_REMOVALS, "", &j->work, run_refill, refill_done);
    return 0;
}
