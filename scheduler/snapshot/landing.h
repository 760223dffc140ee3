// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/landing.h - will the containers of a clone or a move find a place where their files go?
 *
 * Role     asked before any file is copied. The planner has the last word, when they start.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_LANDING_H
#define ORLOP_SCHEDULER_SNAPSHOT_LANDING_H

#include "scheduler/state/state.h"

/* The node of that NAME, if it is up. */
must_use int landing_node(const struct state *s, const char *name, const struct node **ret,
                          struct err *why);
/* N has room for one more of DEF, beside those that TAKEN has been asked for: a map that begins empty, with values in A. */
must_use int landing_take(struct arena *a, struct map *taken, const struct node *n,
                          const struct spec_service *def, struct err *why);

#endif
