// SPDX-License-Identifier: Apache-2.0
/* What node_resources.c offers besides its request handlers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_RESOURCES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_RESOURCES_H

#include "scheduler/api/api.h"

/* Adds to Q->keep, in A, the images that no prune may remove. -ENOMEM. */
must_use int api__images_to_keep(struct arena *a, const struct sched *s,
                                 Orlop__ImagePruneRequest *q);

#endif
