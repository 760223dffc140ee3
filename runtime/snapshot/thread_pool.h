// SPDX-License-Identifier: Apache-2.0
/* Thread pool for file I/O, fed by one thread that walks directories. It has one thread per CPU (2 to 8), and queues
 * up to 32 jobs, each with a descriptor. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_THREAD_POOL_H
#define ORLOP_RUNTIME_SNAPSHOT_THREAD_POOL_H

#include "runtime/snapshot/chunks.h"

struct thread_pool;

struct crew_job {
    int (*run)(const struct crew_job *job, struct chunk_io *h, struct err *err);
    void *ctx, *what;
    size_t from, to;
    int fd; /* or -1. The job gets a copy */
};

struct thread_pool_options {
    bool obey_quotas;  /* see sys_obey_quotas */
    bool low_priority; /* a higher nice value, from which BFQ also derives the I/O priority */
};

must_use int thread_pool_new(const struct snapdir *s, struct thread_pool_options options,
                             struct thread_pool **ret, struct err *err);
/* thread_pool_submit blocks while the queue is full. Both return the first job failure, after which no job starts. */
must_use int thread_pool_submit(struct thread_pool *c, const struct crew_job *job, struct err *err);
must_use int thread_pool_wait(struct thread_pool *c, struct err *err);
void thread_pool_free(struct thread_pool *c); /* waits for running jobs; NULL allowed */

#endif
