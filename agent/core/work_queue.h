// SPDX-License-Identifier: Apache-2.0
/* Fair scheduling on the thread pool. Some jobs take minutes, so each class of work has its own threads. Within
 * a class, tenants and non-tenants get equal shares, and one tenant at most half of the tenants' share. A free
 * thread goes to the owner with the fewest running jobs.
 * Call on the event loop. RUN runs in the pool and AFTER on the loop; the caller keeps the job alive until AFTER. */
#ifndef ORLOP_AGENT_CORE_WORK_QUEUE_H
#define ORLOP_AGENT_CORE_WORK_QUEUE_H

#include <uv.h>

#include "agent/core/job_pool.h"
#include "proto/base/err.h"
#include "proto/model/fair_share.h"

/* Threads per class for tenants; non-tenants get the same number. */
enum {
    WORKQ_TASKS = 4,     /* task setup and cleanup */
    WORKQ_REMOVALS = 2,  /* removing files and volumes */
    WORKQ_IMAGES = 2,    /* image changes and transfers; may block on the store */
    WORKQ_LOGS = 2,      /* opening logs and finding their tails */
    WORKQ_QUERIES = 2,   /* short queries */
    WORKQ_WALKS = 2,     /* directory walks for sizes and diffs */
    WORKQ_SNAPSHOTS = 2, /* captures and restores */
    WORKQ_FROZEN = 2,    /* snapshot work while containers are frozen */

    WORKQ_IMAGE_QUERIES = 2, /* image list and inspect */
    WORKQ_IMAGE_WALKS = 1,   /* image sizes; not available to tenants */
    WORKQ_ALL = 2 * (WORKQ_TASKS + WORKQ_REMOVALS + WORKQ_IMAGES + WORKQ_LOGS + WORKQ_QUERIES +
                     WORKQ_WALKS + WORKQ_SNAPSHOTS + WORKQ_FROZEN + WORKQ_IMAGE_QUERIES) +
                WORKQ_IMAGE_WALKS
};

/* Queue limits per class, for workq_check_queue_limit: per tenant, and for all non-tenants together. */
enum { WORKQ_WAITING_MAX = 128, WORKQ_OTHERS_WAITING_MAX = 2048 };

/* The queue of one class. */
struct workq {
    uv_loop_t *loop;
    size_t most;                /* threads for tenants, and as many for non-tenants */
    struct list waiting, taken; /* queued and running jobs (struct workq_job) */
};

typedef void workq_fn(void *ctx);

struct workq_job {
    struct fair_share share; /* in `waiting`, then in `taken` */
    struct workq *threads;
    struct pool_job work;
    workq_fn *run, *after;
    void *ctx;
};

void workq_init(struct workq *t, uv_loop_t *loop, size_t most);

/* Admission check for a request's job. -EAGAIN: the queue limit for OF's tenant (or non-tenants) is reached. */
must_use int workq_check_queue_limit(const struct workq *t, const char *of, struct err *why);

/* OF is the full name (proto/model/tenant.h) of the object to charge, or "". */
void workq_queue(struct workq *t, struct workq_job *j, const char *of, workq_fn *run,
                 workq_fn *after, void *ctx);
/* Counts the queued jobs of OF's tenant. Non-tenants count as one group. */
size_t workq_count_tenant_waiting(const struct workq *t, const char *of);

#endif
