// SPDX-License-Identifier: Apache-2.0
/* Whether a container on an unreachable node can still write. Failovers, restores and all other swaps ask this before they
 * start its successor. See scheduler/features/standby/README.md. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_FENCE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_FENCE_H

#include "scheduler/state/state.h"

enum { FENCE_NONE = -1 };

/* The silence of its node after which T has ended. 0: it has ended already. FENCE_NONE: it has no lease from `max_loss`. */
int64_t fence_timeout_ms(const struct task *t);

#endif
