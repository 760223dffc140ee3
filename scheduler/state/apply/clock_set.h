// SPDX-License-Identifier: Apache-2.0
/* Sets the cluster's time back after a wrong clock was corrected; scheduler/cluster/clock_sync.h decides when.
 * A timestamp left in the future would stall timeouts and back-offs, so it is clamped to the new time: a wait may
 * restart, but never ends early. Informational dates (of snapshots, secrets, networks) are unchanged. Event loop
 * only. */
#ifndef ORLOP_SCHEDULER_STATE_CLOCK_SET_H
#define ORLOP_SCHEDULER_STATE_CLOCK_SET_H

#include "scheduler/state/state.h"

int apply__clock_set(struct state *s, const Orlop__EntryClockSet *e, struct err *why);

#endif
