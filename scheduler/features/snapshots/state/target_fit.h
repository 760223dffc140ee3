// SPDX-License-Identifier: Apache-2.0
/* Checks that the containers of a clone or move fit on the target node, before any file is copied. The planner makes
 * the final decision when they start. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_TARGET_FIT_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_TARGET_FIT_H

#include "scheduler/state/state.h"

/* The node of that NAME, if it is up. */
must_use int target_fit_find_live_node(const struct state *s, const char *name,
                                       const struct node **ret, struct err *why);
/* Reserves capacity on N for one replica of DEF. TAKEN starts empty and accumulates reservations, in A. */
must_use int target_fit_reserve(struct arena *a, struct map *taken, const struct node *n,
                                const struct spec_service *def, struct err *why);

#endif
