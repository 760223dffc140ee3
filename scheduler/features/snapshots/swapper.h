// SPDX-License-Identifier: Apache-2.0
/* Drives swaps, which replace an app's data for a rollback, clone or move. Retries until all nodes complete a phase,
 * then proposes the next; a new leader repeats the current phase. Loop thread only. See agent/snapshot/README.md and
 * state/apply_swap.c. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SWAPPER_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SWAPPER_H

#include "leader.h"

/* Call after entries are applied and once a second, also on followers. */
void swapper_poll(struct snapshots *x);
/* What the swap of APP waits for; "": nothing, or it has none. */
const char *swapper_wait_reason(const struct snapshots *x, const char *app);

#endif
