// SPDX-License-Identifier: Apache-2.0
/* The leader's in-memory state of running snapshot operations. Loop thread only. See agent/snapshot/README.md. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_LEADER_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_LEADER_H

#include <errno.h>

#include "scheduler/features/descriptors.h"

struct snapshots {
    struct sched *sched;
    struct sched_waiter waiter;
    struct map creations; /* by app: create.c */
    struct map swaps;     /* by app: swapper.c */
    struct map sweeps;    /* node -> garbage collection state: snap_gc.c */
    uint64_t swept_for;   /* the leadership or restore for which all nodes were marked */
    struct map copies;    /* by snapshot and destination: replication.c */
    size_t copy_scan_at;  /* where in the snapshot table the search for due copies continues */
    struct map tried;     /* attempts by app and schedule: snap_schedule.c */
    struct map temporary; /* snapshot -> the deadline for its next use: temporary.c */
    struct map removals;  /* by app: removed.c */
    size_t n_removal_attempts;
};

static inline struct snapshots *snapshots_of(const struct sched *s) {
    return feature_data(s, &snapshots_feature);
}

/* A request to a node that has failed with CODE is worth repeating. */
static inline bool snapshots_is_transient(int code) {
    return code == -EBUSY || code == -EAGAIN || code == -ECONNRESET || code == -ESHUTDOWN ||
           code == -ECANCELED || code == -ENOTCONN || code == -ENOBUFS;
}

#endif
