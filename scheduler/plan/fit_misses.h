// SPDX-License-Identifier: Apache-2.0
/* Remembers the demands that fit on no node, until a node changes. Replicas that wait for the same resources then share
 * one search and one explanation. Part of the placement index (fit.h); event loop only. */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_MISSES_H
#define ORLOP_SCHEDULER_PLAN_FIT_MISSES_H

#include "place_node.h"

struct fit_miss {
    uint64_t task_bytes;       /* a task with a smaller definition might fit */
    struct place_tally *tally; /* cached by place__summarize_rejections(); may be NULL */
};

/* The entry of MISSES that shows that P fits nowhere, or NULL. */
struct fit_miss *fit_misses_find(const struct map *misses, const struct place *p);
/* Does nothing if memory is short or MISSES is full. */
void fit_misses_add(struct map *misses, const struct place *p);
void fit_misses_clear(struct map *misses);

#endif
