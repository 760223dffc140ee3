// SPDX-License-Identifier: Apache-2.0
/* Indexes and running totals of the snapshot table, so that work on one app or one kind of snapshot does not visit all
 * snapshots. They are derived from the rows, and keep the rows' order. For snaps.c; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAP_INDEX_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAP_INDEX_H

#include "proto/base/map.h"
#include "snapshot.pb-c.h"

enum snap_subset {
    SNAPS_AUTOMATIC, /* snap_is_automatic() */
    SNAPS_IMPORTED,
    SNAPS_OF_SANDBOXES,
    SNAPS_SALVAGED, /* left by a failover */
    SNAPS_TEMPORARY,
    SNAPS__SUBSETS,
};

struct snaps_use {
    size_t snaps, swaps, state_bytes;
    uint64_t file_bytes;
    struct {
        size_t snaps, state_bytes;
        uint64_t file_bytes;
    } of_sandboxes; /* their part of the above */
};

/* Starts zeroed. KEY is a row's key in the table. */
struct snap_index {
    struct map apps;                    /* app -> struct map: KEY -> row */
    struct map subsets[SNAPS__SUBSETS]; /* KEY -> row */
    struct map owners;                  /* tenant, or "" -> struct snaps_use */
    struct snaps_use all;
};

/* M takes the place of OLD under KEY. Either may be NULL. Rows are borrowed. -ENOMEM. */
must_use int snap_index_replace(struct snap_index *x, const char *key, const Orlop__Snap *old,
                                Orlop__Snap *m);
/* These change the totals of TENANT ("": none). A refund must match an earlier charge. */
must_use int snap_index_charge(struct snap_index *x, const char *tenant, struct snaps_use use);
void snap_index_refund(struct snap_index *x, const char *tenant, struct snaps_use use);
struct snaps_use snap_index_use_of_owner(const struct snap_index *x, const char *tenant);
struct snaps_use snap_index_use_of_tenants(const struct snap_index *x);
void snap_index_fini(struct snap_index *x);

void snaps_use_add(struct snaps_use *sum, struct snaps_use more);

#endif
