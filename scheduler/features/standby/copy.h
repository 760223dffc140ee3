// SPDX-License-Identifier: Apache-2.0
/* Makes one standby copy: reads the standby node's clock, captures, transfers, stages into the spare directory, and logs
 * that this is now the ready one. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_COPY_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_COPY_H

#include "tracker.h"

/* T must have no operation. If the volumes cannot be copied, this only reads the clock. */
void standby_copy_start(struct sched *s, struct standby_tracker *t);

#endif
