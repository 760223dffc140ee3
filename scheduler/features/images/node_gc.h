// SPDX-License-Identifier: Apache-2.0
/* Garbage collection on a node whose disk is nearly full. The leader starts it, because only the state knows which
 * images a revision or a snapshot needs. The node removes its build cache, then unused images that have no name or
 * came from a registry. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_GC_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_GC_H

#include "scheduler/core/sched.h"

/* Best effort: the caller repeats it while the disk stays nearly full. */
void node_gc_start(struct sched *s, const char *node);

#endif
