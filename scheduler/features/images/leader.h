// SPDX-License-Identifier: Apache-2.0
/* The in-memory state of the images feature. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_LEADER_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_LEADER_H

#include "image_copies.h"
#include "scheduler/features/descriptors.h"

struct images_leader {
    struct image_copies copies;
    struct list searches;      /* running image searches: image_relay.c */
    struct map transfers;      /* by digest: distribute.c */
    struct map prefetches;     /* image_prefetch.c */
    struct map grants;         /* tenant -> allowed images: image_access.c */
    struct list proposed_tags; /* not committed yet: tag_moves.c */
};

static inline struct images_leader *images_leader(const struct sched *s) {
    return feature_data(s, &images_feature);
}

#endif
