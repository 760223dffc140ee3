// SPDX-License-Identifier: Apache-2.0
/* Saves the memory of a frozen container or micro-VM under STATE/memory; prepare/memory.h restores it.
 * Event loop only. Any error fails the snapshot, and is prefixed with the container's name. */
#ifndef ORLOP_AGENT_SNAPSHOT_MEMORY_H
#define ORLOP_AGENT_SNAPSHOT_MEMORY_H

#include "agent/snapshot/dirs.h"
#include "agent/snapshot/internal.h"
#include "snapshot_api.pb-c.h"

/* A text with ERR->code 0 is a warning. */
typedef void (*memory_done)(void *ctx, const struct err *err);

struct memory_ops {
    /* Before anything is copied or frozen. T runs, and is not paused. */
    int (*check)(struct asnapshots *p, const struct task *t, const Orlop__CaptureRequest *q,
                 struct err *err);
    /* Optional replacement for the cgroup freeze. Returns 1 once paused, or 0 to poll again. */
    int (*stand)(struct asnapshots *p, struct task *t, void **saving, struct err *err);
    /* Called once all tasks are frozen. FOLDER is empty, and borrowed until DONE or `end`. DONE is called once,
     * asynchronously, with T frozen. */
    int (*save)(struct asnapshots *p, struct task *t, int folder, memory_done done, void *ctx,
                void **saving, struct err *err);
    /* Called once before the thaw if *SAVING was set, at any step. Cancels DONE. */
    void (*end)(void *saving);
};

extern const struct memory_ops memory_of_containers, memory_of_vms;
/* True while CRIU works on T, even for a cancelled snapshot. A freeze would block it. */
bool memory_container_is_locked_by_criu(const struct paths *paths, const struct task *t);
/* Forces a cold start if another task can now write one of T's volumes. */
void memory_container_deny_unsafe_resume(const struct core *c, const struct task *t);
const struct memory_ops *memory_ops_of(const struct task *t);

/* Checks that T's memory can be saved and fits on disk beside *BYTES, then adds its size to *BYTES. */
must_use int memory_check_can_dump(struct asnapshots *p, const struct task *t,
                                   const Orlop__CaptureRequest *q, uint64_t *bytes,
                                   struct err *err);
/* Creates a dump directory and returns its descriptor. */
must_use int memory_make_dump_dir(const struct paths *p, char ret[static SNAPDIR_PATH_MAX],
                                  struct err *err);
/* Removes PATH in the pool. The next agent removes any leftovers. */
void memory_queue_dump_dir_removal(struct core *c, const char *app, const char *path);
void memory_remove_all_dump_dirs(const struct paths *p); /* at the agent's start */

#endif
