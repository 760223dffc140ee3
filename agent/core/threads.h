// SPDX-License-Identifier: Apache-2.0
/* agent/core/threads.h - libuv's pool, shared out: each kind of work has threads that no other takes.
 *
 * Role     some work takes minutes, as a disk made of a large image, or the removal of a million files. So no kind
 *          waits for another; within one, tenants and others have as many threads each, and one tenant half of those
 *          of all. The next thread goes to whose work has the fewest.
 * Thread   [loop]; RUN is called in the pool, AFTER on the loop.
 * Owns     nothing: a job is its caller's, until AFTER.
 */
#ifndef ORLOP_AGENT_CORE_THREADS_H
#define ORLOP_AGENT_CORE_THREADS_H

#include <uv.h>

#include "proto/share.h"
#include "runtime/base/err.h"

/* Of tenants, and as many of others. */
enum {
    THREADS_TASKS = 4,     /* what makes tasks, and clears up behind them */
    THREADS_REMOVALS = 2,  /* of files and volumes: as long as there are files */
    THREADS_IMAGES = 2,    /* changes of images, and their bytes: the store may be busy */
    THREADS_LOGS = 2,      /* logs that are opened, from their ends backwards */
    THREADS_LOOKS = 2,     /* what runs, and what there is */
    THREADS_WALKS = 2,     /* sizes and changes of files: as long as there are files */
    THREADS_SNAPSHOTS = 2, /* captures and restores: as long as there are bytes */
    THREADS_MOMENTS = 2,   /* what a snapshot does while containers stand still */

    THREADS_IMAGE_LOOKS = 2, /* which images there are, and what one says of itself */
    THREADS_IMAGE_WALKS = 1, /* their sizes: as long as there are files. No tenant asks */
    THREADS_ALL =
        2 * (THREADS_TASKS + THREADS_REMOVALS + THREADS_IMAGES + THREADS_LOGS + THREADS_LOOKS +
             THREADS_WALKS + THREADS_SNAPSHOTS + THREADS_MOMENTS + THREADS_IMAGE_LOOKS) +
        THREADS_IMAGE_WALKS
};

/* In one kind, for threads_admit: of one tenant; of all who are of none, as viewers. */
enum { THREADS_WAITING_MAX = 128, THREADS_OTHERS_WAITING_MAX = 2048 };

/* Those of one kind of work. */
struct threads {
    uv_loop_t *loop;
    size_t most;         /* THREADS_... */
    struct list waiting; /* struct threads_job */
    struct list taken;   /* struct share */
};

struct threads_job {
    struct list node;
    struct share share;
    struct threads *threads;
    uv_work_t *work;
    uv_work_cb run;
    uv_after_work_cb after;
};

/* So many has the pool. Before its first job. */
void threads_make(void);

void threads_init(struct threads *t, uv_loop_t *loop, size_t most);

/* Before work that a request would add. -EAGAIN: too much of OF's tenant, or of none, waits already. */
must_use int threads_admit(const struct threads *t, const char *of, struct err *why);

/* OF: a full name (proto/tenant.h) of what is worked on; "": of nobody's. W's `data` is taken: it is J. */
void threads_queue(struct threads *t, struct threads_job *j, const char *of, uv_work_t *w,
                   uv_work_cb run, uv_after_work_cb after);
/* How many jobs of the tenant of OF have no thread yet; who are of none count together. */
size_t threads_waiting(const struct threads *t, const char *of);

#endif
