// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/swapper.h - takes each swap of the state from phase to phase.
 *
 * Role     asks the nodes until all have done the phase, then proposes the next. A new leader asks them all again.
 * Thread   [loop].
 * See      agent/snapshot/README.md; state/apply_swap.c
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_SWAPPER_H
#define ORLOP_SCHEDULER_SNAPSHOT_SWAPPER_H

#include "leader.h"

/* After entries were applied, and once a second; also when we do not lead. */
void swapper_look(struct snapshots *x);
/* What the swap of APP waits for; "": nothing, or it has none. */
const char *swapper_waiting(const struct snapshots *x, const char *app);

#endif
