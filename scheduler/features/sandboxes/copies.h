// SPDX-License-Identifier: Apache-2.0
/* Keeps the snapshots of sandboxes on enough nodes, and removes those without an owner. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_COPIES_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_COPIES_H

#include "scheduler/core/sched.h"

/* Starts zeroed. A sweep finds every snapshot that needs a copy, but takes many ticks if there are thousands. */
struct sandbox_copies {
    size_t sweep_at;
    struct map due; /* the keys of snapshots to look at in each tick, until they need nothing */
};

/* The snapshot NAME (may be "") is new, so it should not wait for the sweep. */
void copies_hurry(struct sandbox_copies *c, const char *tenant, const char *name);
/* The starting sandbox M has brought its template's snapshot to a node, which keeps it for the next one. */
void copies_keep_origin(struct sched *s, const Orlop__Sandbox *m);
void copies_tick(struct sandbox_copies *c, struct sched *s);
void copies_fini(struct sandbox_copies *c);

/* As feature.drain_copies. */
uint32_t copies_count_for_drain(const struct sched *s, const struct node *n);

#endif
