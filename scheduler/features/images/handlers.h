// SPDX-License-Identifier: Apache-2.0
/* The image methods. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_HANDLERS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_HANDLERS_H

#include "scheduler/core/feature.h"

extern const struct method_binding images_methods[];

/* Adds to Q->keep, in A, the images that no prune may remove. -ENOMEM. */
must_use int images_add_to_prune_keep_list(struct arena *a, const struct sched *s,
                                           Orlop__ImagePruneRequest *q);

#endif
