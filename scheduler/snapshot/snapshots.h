// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/snapshots.h - the life of what the leader does for snapshots, for periodic.c.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_SNAPSHOTS_H
#define ORLOP_SCHEDULER_SNAPSHOT_SNAPSHOTS_H

#include "leader.h"

void snapshots_start(struct snapshots *x, struct sched *s);
/* Once a second. KNOWS_NODES: we lead, and each node has been heard or called down. */
void snapshots_tick(struct snapshots *x, bool knows_nodes);
void snapshots_fini(struct snapshots *x); /* after the loop has run out */

#endif
