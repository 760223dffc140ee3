// SPDX-License-Identifier: Apache-2.0
/* Thread pool for file I/O, fed by one thread that walks directories. It has one thread per CPU (2 to 8), and queues
 * up to 32 jobs, each with a descriptor. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_THREAD_POOL_H
#define ORLOP_RUNTIME_SNAPSHOT_THREAD_POOL_H

#include "runtime/snapshot/chunks.h"

struct crew;

struct crew_job {
    int (*run)(const struct crew_job *job, struct hand *h, struct err *err);
    void *ctx, *what;
    size_t from, to;
    int fd; /* or -1. The job gets a copy */
};

must_use int crew_new(const struct shelf *s, bool obey_quotas, struct crew **ret, struct err *err);
/* crew_give blocks while the queue is full. Both return the first job failure, after which no job starts. */
must_use int crew_give(struct crew *c, const struct crew_job *job, struct err *err);
must_use int crew_wait(struct crew *c, struct err *err);
void crew_free(struct crew *c); /* waits for running jobs; NULL allowed */

#endif
