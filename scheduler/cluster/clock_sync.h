// SPDX-License-Identifier: Apache-2.0
/* The cluster's time follows a corrected clock. The time in the log follows the leader's wall clock forward by
 * itself. When it is ahead of that clock, the leader proposes an EntryClockSet, provided that most schedulers that
 * are up agree with its clock. Loop thread only. See scheduler/state/apply/clock_set.h; tests/integration/cluster/cluster_clock.sh */
#ifndef ORLOP_SCHEDULER_CLUSTER_CLOCK_SYNC_H
#define ORLOP_SCHEDULER_CLUSTER_CLOCK_SYNC_H

#include "scheduler/core/sched.h"

/* Once a second on the leader. `s->setting_clock` is true while a correction is in the log. */
void clock_sync_tick(struct sched *s);

#endif
