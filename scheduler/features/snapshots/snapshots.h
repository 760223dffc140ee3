// SPDX-License-Identifier: Apache-2.0
/* Starts, ticks and stops the leader's snapshot work, for periodic.c. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAPSHOTS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAPSHOTS_H

#include "leader.h"

void snapshots_start(struct snapshots *x, struct sched *s);
/* Call once a second. KNOWS_NODES: this is the leader, and every node has reported or is marked down. */
void snapshots_tick(struct snapshots *x, bool knows_nodes);
void snapshots_fini(struct snapshots *x); /* after the loop has exited */

#endif
