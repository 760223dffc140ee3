// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/snapshots.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/prepare/memory.h"
#include "agent/snapshot/capture.h"
#include "agent/snapshot/gc.h"
#include "agent/snapshot/memory.h"
#include "agent/snapshot/quiesce.h"
#include "agent/snapshot/swap.h"
#include "agent/snapshot/transfer.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

int asnapshots_new(struct core *core, struct klink *k, const struct map *volumes_going,
                   struct asnapshots **ret) {
    struct asnapshots *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    *p = (struct asnapshots){.core = core, .klink = k, .volumes_going = volumes_going};
    list_init(&p->stills);
    list_init(&p->captures);
    list_init(&p->swaps);
    list_init(&p->packs);
    quiesce_recover_after_restart(p);
    memory_remove_all_dump_dirs(&core->paths);
    *ret = p;
    return 0;
}

/* The leader measures the age of standby copies with this clock, which no election or time change affects. */
static void respond_with_boot_clock(struct asnapshots *p, struct bus_stream *s, const uint8_t *,
                                    size_t) {
    Orlop__NodeClock m = ORLOP__NODE_CLOCK__INIT;
    m.boot_id = astore_info(p->core->store)->boot_id;
    m.boottime_ms = (uint64_t) clock_boot_ms();
    bus_respond_pb(s, &m.base);
}

/* Accepts requests only from the current leader. A deposed one would garbage-collect snapshots that
 * were created after it lost contact. */
bool asnapshots_dispatch_request(struct asnapshots *p, const struct bus_conn *leader,
                                 struct bus_stream *s, uint32_t method, const uint8_t *body,
                                 size_t len) {
    void (*handler)(struct asnapshots *, struct bus_stream *, const uint8_t *, size_t) =
        method == ORLOP__SNAPSHOT_METHOD__NODE_CAPTURE ? capture_handle_request
        : method == ORLOP__SNAPSHOT_METHOD__NODE_SWAP  ? swap_handle_request
        : method == ORLOP__SNAPSHOT_METHOD__NODE_SWEEP ? snap_gc_handle_request
        : method == ORLOP__SNAPSHOT_METHOD__NODE_CLOCK ? respond_with_boot_clock
                                                       : NULL;
    if (!handler) return false;
    if (p->core->stop != CORE_RUNS)
        bus_fail(s, ESHUTDOWN, "the agent is shutting down");
    else if (bus_stream_conn(s) != leader)
        bus_fail(s, EAGAIN, "the node follows a different leader");
    else
        handler(p, s, body, len);
    return true;
}

bool asnapshots_finish_memory_resume(struct asnapshots *p, struct task *t) {
    char dir[PREPARE_PATH_MAX], own[SNAPDIR_PATH_MAX], spent[SNAPDIR_PATH_MAX],
        why_not[ERR_TEXT_MAX];
    const struct paths *paths = &p->core->paths;
    enum prepare_memory known = prepare_memory_read_resume_result(paths, t, why_not);
    snprintf(own, sizeof own, "%s/" PREPARE_MEMORY, prepare_task_dir(paths, t->id, dir));
    if (access(own, F_OK) < 0) return known == PREPARE_MEMORY_RESUMED;
    if (known == PREPARE_MEMORY_COLD)
        log_warn("task.memory", "task=%s err=\"%s\" next=\"started without its memory\"", t->id,
                 why_not);
    else
        quiesce_run_hook_if_resumed(p, t);
    auto_fd int folder = memory_make_dump_dir(paths, spent, NULL);
    if (folder >= 0) {
        (void) rename(own, spent); /* on failure it is removed with the task */
        memory_queue_dump_dir_removal(p->core, t->st->spec->app, spent);
    }
    return known == PREPARE_MEMORY_RESUMED;
}

void asnapshots_cancel(struct asnapshots *p) {
    if (!p) return;
    captures_cancel(p);
    swaps_cancel(p);
    snap_transfer_cancel(p);
}

void asnapshots_close(struct asnapshots *p) {
    if (p) quiesce_free_all(p);
}

void asnapshots_free(struct asnapshots *p) {
    mem_free(p);
}
