// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/clock_set.h - sets the cluster's time back after a wrong clock was corrected.
 *
 * Role     timeouts, back-offs and watch times are measured from timestamps in the state. One that is left in the future
 *          would stall them for as long as the clock was ahead, so it becomes the new time: a wait may start again, but
 *          never ends early. Dates that only record something (of snapshots, secrets, networks) stay as they are.
 * Thread   [loop]. Pure.
 * See      scheduler/cluster/timekeeper.h, which decides when
 */
#ifndef ORLOP_SCHEDULER_STATE_CLOCK_SET_H
#define ORLOP_SCHEDULER_STATE_CLOCK_SET_H

#include "state.h"

int apply__clock_set(struct state *s, const Orlop__EntryClockSet *e, struct err *why);

#endif
