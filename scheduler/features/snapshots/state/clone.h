// SPDX-License-Identifier: Apache-2.0
/* Plans the swap (swapper.h) that creates a new app from a snapshot. Each part goes to the requested node or, by
 * default and for global services, to its original node. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_CLONE_H

#include "scheduler/features/snapshots/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* Fills RET's `swap` (except its ID) and `manifest`, in A and borrowing from S and Q. Applies the admission checks
 * of `up`. */
must_use int clone_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                        const Orlop__AppCloneRequest *q, Orlop__SwapBeginRequest *ret,
                        struct err *why);
/* The same for a test restore: the clone NAME has no egress and no published ports. */
must_use int clone_plan_test_restore(struct arena *a, const struct state *s, const Orlop__Snap *m,
                                     const char *name, Orlop__SwapBeginRequest *ret,
                                     struct err *why);
/* The same for a preview: the clone NAME of the manifest ORIGINAL gets only volumes (clone_inert.h). M need not be stored. */
must_use int clone_plan_preview(struct arena *a, const struct state *s, const Orlop__Snap *m,
                                const Orlop__App *original, char *name,
                                Orlop__SwapBeginRequest *ret, struct err *why);
/* Run the same checks before the snapshot is taken. */
must_use int clone_precheck(struct arena *a, const struct state *s, const Orlop__AppCloneRequest *q,
                            struct err *why);
must_use int clone_precheck_preview(struct arena *a, const struct state *s, const char *original,
                                    char *name, struct err *why);

#endif
