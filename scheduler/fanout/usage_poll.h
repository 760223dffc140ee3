// SPDX-License-Identifier: Apache-2.0
/* Collects autoscaling metrics into plan/samples.h. The leader sends TASK_USAGE to nodes that run autoscaled
 * replicas: one request per node at a time, with responses up to USAGE_POLL_BYTES. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FANOUT_USAGE_POLL_H
#define ORLOP_SCHEDULER_FANOUT_USAGE_POLL_H

#include "scheduler/core/sched.h"
#include "scheduler/plan/samples.h"

enum { USAGE_POLL_BYTES = 4 << 20 };

struct measure {
    struct sched *sched;
    struct samples figures; /* the collected metrics */
    struct map asked;       /* node -> pending request */
    uint64_t seconds;
};

/* Call once a second on the leader. A failure only leaves a sample missing. */
void usage_poll_tick(struct measure *m);
void usage_poll_fini(struct measure *m); /* after the bus has closed */

#endif
