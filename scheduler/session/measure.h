// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/measure.h - the leader asks nodes what the replicas of services that scale by themselves take.
 *
 * Role     TASK_USAGE, as for `orlop stats`; the answers go into plan/figures.h. Nodes without such a replica are not asked.
 * Thread   [loop].
 * Limits   one question to a node at a time; MEASURE_BYTES an answer.
 */
#ifndef ORLOP_SCHEDULER_SESSION_MEASURE_H
#define ORLOP_SCHEDULER_SESSION_MEASURE_H

#include "scheduler/core/sched.h"
#include "scheduler/plan/figures.h"

enum { MEASURE_BYTES = 4 << 20 };

struct measure {
    struct sched *sched;
    struct figures figures;
    struct map asked; /* node -> its question, until the stream is over */
    uint64_t seconds;
};

/* Once a second, while we lead. What fails is a figure that is missing. */
void measure_tick(struct measure *m);
void measure_fini(struct measure *m); /* after the bus has closed */

#endif
