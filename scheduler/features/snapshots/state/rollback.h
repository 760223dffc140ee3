// SPDX-License-Identifier: Apache-2.0
/* Plans the swap (swapper.h) that restores an app from a snapshot. A volume and its containers are restored on the
 * volume's current node, other containers on the node with their files. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_H

#include "scheduler/features/snapshots/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* Fills RET's `swap` (except its ID) and `manifest`, in A and borrowing from S. Applies the admission checks of
 * `up`. */
must_use int rollback_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                           Orlop__SwapBeginRequest *ret, struct err *why);

enum rollback_binds {
    ROLLBACK_BINDS_LEAVE,  /* only missing or empty host paths are restored */
    ROLLBACK_BINDS_CREATE, /* the swap fails if a host path has data already */
    ROLLBACK_BINDS_OVERWRITE,
};

struct rollback_options {
    const char *const *services; /* none: all that the snapshot has */
    size_t n_services;
    const char *path; /* restore only this path of the one service, and no revision; may be NULL */
    enum rollback_binds binds;
};

/* The same for a part of M, or with its bind mounts. */
must_use int rollback_plan_with(struct arena *a, const struct state *s, const Orlop__Snap *m,
                                const struct rollback_options *o, Orlop__SwapBeginRequest *ret,
                                struct err *why);
/* Lists what the planned request Q replaces and restarts, and its risks. RET allocates in A, and borrows from Q. */
void rollback_describe(struct arena *a, const struct state *s, const Orlop__SwapBeginRequest *q,
                       Orlop__SnapRollbackPlan *ret);

/* Reports which containers resumed from saved memory, and why others did not. The texts are in A. */
void rollback_report_resumes(struct arena *a, const struct state *s, const Orlop__Swap *w,
                             Orlop__SwapStatusAnswer *ret);

#endif
