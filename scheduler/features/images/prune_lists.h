// SPDX-License-Identifier: Apache-2.0
/* Completes a prune request with what only the cluster state knows. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_PRUNE_LISTS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_PRUNE_LISTS_H

#include "scheduler/core/sched.h"

/* Adds all held images to Q->keep. For a garbage collection, sets Q->superseded. The lists are in A, and borrow from the
 * state. -ENOMEM. */
must_use int prune_lists_add(struct arena *a, struct sched *s, Orlop__ImagePruneRequest *q);

/* Appends the values of the map DIGESTS to *LIST. -ENOMEM. */
must_use int prune_lists_append_digests(struct arena *a, const struct map *digests,
                                        const char ***list, size_t *n);

#endif
