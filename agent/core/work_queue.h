// SPDX-License-Identifier: Apache-2.0
/* Fair scheduling on libuv's thread pool. Some jobs take minutes, so each class of work has its own threads. Within
 * a class, tenants and non-tenants get equal shares, and one tenant at most half of the tenants' share. A free
 * thread goes to the owner with the fewest running jobs.
 * Call on the event loop. RUN runs in the pool and AFTER on the loop; the caller keeps the job alive until AFTER. */
#ifndef ORLOP_AGENT_CORE_WORK_QUEUE_H
#define ORLOP_AGENT_CORE_WORK_QUEUE_H

#include <uv.h>

#include "proto/base/err.h"
#include "proto/model/fair_share.h"

/* Threads per class for tenants; non-tenants get the same number. */
enum {
    THREADS_TASKS = 4,     /* task setup and cleanup */
    THREADS_REMOVALS = 2,  /* removing files and volumes */
    THREADS_IMAGES = 2,    /* image changes and transfers; may block on the store */
    THREADS_LOGS = 2,      /* opening logs and finding their tails */
    THREADS_LOOKS = 2,     /* short queries */
    THREADS_WALKS = 2,     /* directory walks for sizes and diffs */
    THREADS_SNAPSHOTS = 2, /* captures and restores */
    THREADS_MOMENTS = 2,   /* snapshot work while containers are frozen */

    THREADS_IMAGE_LOOKS = 2, /* image list and inspect */
    THREADS_IMAGE_WALKS = 1, /* image sizes; not available to tenants */
    THREADS_ALL =
        2 * (THREADS_TASKS + THREADS_REMOVALS + THREADS_IMAGES + THREADS_LOGS + THREADS_LOOKS +
             THREADS_WALKS + THREADS_SNAPSHOTS + THREADS_MOMENTS + THREADS_IMAGE_LOOKS) +
        THREADS_IMAGE_WALKS
};

/* Queue limits per class, for threads_admit: per tenant, and for all non-tenants together. */
enum { THREADS_WAITING_MAX = 128, THREADS_OTHERS_WAITING_MAX = 2048 };

/* The queue of one class. */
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

/* Sets the size of libuv's pool. Call before the first job. */
void threads_make(void);

void threads_init(struct threads *t, uv_loop_t *loop, size_t most);

/* Admission check for a request's job. -EAGAIN: the queue limit for OF's tenant (or non-tenants) is reached. */
must_use int threads_admit(const struct threads *t, const char *of, struct err *why);

/* OF is the full name (proto/model/tenant.h) of the object to charge, or "". Sets W's `data` to J. */
void threads_queue(struct threads *t, struct threads_job *j, const char *of, uv_work_t *w,
                   uv_work_cb run, uv_after_work_cb after);
/* Counts the queued jobs of OF's tenant. Non-tenants count as one group. */
size_t threads_waiting(const struct threads *t, const char *of);

#endif
