// SPDX-License-Identifier: Apache-2.0
/* runtime/snapshot/crew.h - a few threads that read and write files for one that walks folders.
 *
 * Thread   one owner; a job runs on any of the crew's.
 * Limits   a thread for each processor, 2 to 8; 32 jobs wait, each with a descriptor.
 */
#ifndef ORLOP_RUNTIME_SNAPSHOT_CREW_H
#define ORLOP_RUNTIME_SNAPSHOT_CREW_H

#include "runtime/snapshot/chunks.h"

struct crew;

struct crew_job {
    int (*run)(const struct crew_job *job, struct hand *h, struct err *err);
    void *ctx, *what;
    size_t from, to;
    int fd; /* or -1. The job gets a copy */
};

must_use int crew_new(const struct shelf *s, bool obey_quotas, struct crew **ret, struct err *err);
/* Blocks while too many wait. Both give the first failure of any job; none is begun after that. */
must_use int crew_give(struct crew *c, const struct crew_job *job, struct err *err);
must_use int crew_wait(struct crew *c, struct err *err);
void crew_free(struct crew *c); /* waits for those that have begun; NULL allowed */

#endif
