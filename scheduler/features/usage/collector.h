// SPDX-License-Identifier: Apache-2.0
/* On the leader: logs changes of tenants' reservations, and polls the nodes for their reports. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_USAGE_COLLECTOR_H
#define ORLOP_SCHEDULER_FEATURES_USAGE_COLLECTOR_H

#include "scheduler/core/sched.h"

struct usage_collector {
    struct map polls;     /* by node */
    uint64_t scanned_idx; /* the state at which the last pass over the tenants began */
    size_t position;      /* of that pass in state.tenants; 0: it has ended */
    unsigned ticks;
    bool proposing;
};

void usage_collector_tick(struct sched *s, bool may_plan);
void usage_collector_stop(struct sched *s);
/* Whether the totals lack what N has measured, beyond the usual delay. */
bool usage_node_is_not_reporting(const struct sched *s, const struct node *n);

#endif
