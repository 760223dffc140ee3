// SPDX-License-Identifier: Apache-2.0
/* Turns the volumes that a failover left on a node into a snapshot when that node returns, and then deletes them there.
 * After a failure they stay diverged copies, and it is retried. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_SALVAGE_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_SALVAGE_H

#include "tracker.h"

void salvage_diverged_volumes_tick(struct sched *s); /* on the leader */

#endif
