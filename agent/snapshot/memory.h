// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/memory.h - the memory of one task, written into a folder while it stands still.
 *
 * Role     what differs between containers and micro-VMs; and the folders, below STATE/memory. The way back: prepare/memory.h.
 * Thread   [loop], but as said.
 * Errors   each refuses the snapshot; the container's name is put before the sentence.
 */
#ifndef ORLOP_AGENT_SNAPSHOT_MEMORY_H
#define ORLOP_AGENT_SNAPSHOT_MEMORY_H

#include "agent/snapshot/folders.h"
#include "agent/snapshot/part.h"
#include "snapshot_api.pb-c.h"

/* ERR->code 0 with a text: it is worth a note. */
typedef void (*memory_done)(void *ctx, const struct err *err);

struct memory_ops {
    /* Before anything is copied or frozen. T runs, and is not paused. */
    int (*check)(struct asnapshots *p, const struct task *t, const Orlop__CaptureRequest *q,
                 struct err *err);
    /* NULL: its cgroup is frozen. Else in the place of that: 1: nothing of it runs; 0: ask again. */
    int (*stand)(struct asnapshots *p, struct task *t, void **saving, struct err *err);
    /* All stand still. FOLDER is empty, and borrowed until DONE or `end`. DONE comes once, not inside this call, and T stands
     * still then. */
    int (*save)(struct asnapshots *p, struct task *t, int folder, memory_done done, void *ctx,
                void **saving, struct err *err);
    /* Once, at any step, if *SAVING was set; no DONE comes after it. Then the cgroup is thawed. */
    void (*end)(void *saving);
};

extern const struct memory_ops memory_of_containers, memory_of_machines;
/* CRIU is at work in it, also for a snapshot that was called off: a freeze would hold that up. */
bool memory_container_is_held(const struct paths *paths, const struct task *t);
/* T starts from its files, if another task can write a volume of it by now. */
void memory_container_before_start(const struct core *c, const struct task *t);
const struct memory_ops *memory_ops_of(const struct task *t);

/* May T's be kept, and is there room for it beside the *BYTES of others? Adds its own. */
must_use int memory_check(struct asnapshots *p, const struct task *t,
                          const Orlop__CaptureRequest *q, uint64_t *bytes, struct err *err);
/* A new one: its descriptor. */
must_use int memory_make_folder(const struct paths *p, char ret[static FOLDERS_PATH_MAX],
                                struct err *err);
/* In the pool. What stays the next agent removes. */
void memory_remove_folder(struct core *c, const char *app, const char *path);
void memory_remove_all(const struct paths *p); /* at the agent's start */

#endif
