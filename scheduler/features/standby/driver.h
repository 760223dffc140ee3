// SPDX-License-Identifier: Apache-2.0
/* Once a second, chooses standby nodes and starts the copies and failovers that are due. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_DRIVER_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_DRIVER_H

#include "tracker.h"

void standby_tick(struct sched *s, bool may_plan);
/* Stops copying B, whose failover W is about to be proposed. False: its record may still change, so try again. */
must_use bool standby_prepare_failover(struct sched *s, const struct standby *b,
                                       const Orlop__Swap *w);

#endif
