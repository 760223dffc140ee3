// SPDX-License-Identifier: Apache-2.0
/* Starts a node's garbage collection (agent/images/collection.h), and records what it has dropped. If the disk stays nearly
 * full, finds out which apps use it. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_GC_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_NODE_GC_H

#include "scheduler/core/sched.h"

/* Best effort: the caller repeats it while the node asks for it, or its disk stays nearly full. */
void node_gc_start(struct sched *s, const char *node);

#endif
