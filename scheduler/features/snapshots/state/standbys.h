// SPDX-License-Identifier: Apache-2.0
/* How swaps and the records of standby copies affect each other. See scheduler/features/standby/README.md.
 * Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_STANDBYS_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_STANDBYS_H

#include "snaps.h"

enum { FAILOVER_TEXT_MAX = 384 };

/* The volumes that a standby has copied. */
enum standby_source {
    SOURCE_UP,
    SOURCE_DOWN,
    SOURCE_MISSING,  /* their node is up, but their storage has gone */
    SOURCE_LOST,     /* their node was removed, or has a new disk */
    SOURCE_REPLACED, /* they were deleted or are elsewhere, so the copy must not be promoted */
};
enum standby_source standbys_primary_status(const struct state *s, const Orlop__Standby *m);
/* Whether M has the only copy that is within reach. */
bool standbys_is_last_copy(const struct state *s, const Orlop__Standby *m);
const Orlop__SnapPart *standbys_find_volume_part(const Orlop__StandbyCopy *c,
                                                 const char *volume); /* or NULL */
bool standbys_task_mounts_volume(const Orlop__StandbyCopy *c, const struct task *t);
/* Whether `up` would wait for M's primary, because `down -v` has yet to remove volumes there. */
bool standbys_blocks_redeployment(const struct state *s, const Orlop__Standby *m);
/* Whether a swap is about to move or replace the data of M. */
bool standbys_is_swapping(const struct state *s, const Orlop__Standby *m);

/* W starts a service from its standby copy, without the writes since. */
static inline bool standbys_is_promotion(const Orlop__Swap *w) {
    return w->failover && w->kind == ORLOP__SWAP__KIND__ROLLBACK;
}
/* Checks that the new swap W discards no last copy or, if it is a failover, was planned for the current state. */
must_use int standbys_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why);
/* Fails if W is a promotion that can still be aborted, and the old node may have a new lease, or its volumes again. */
must_use int standbys_check_primary_still_down(const struct state *s, const Orlop__Swap *w,
                                               struct err *why);
const char *standbys_describe_failover(const Orlop__Failover *f,
                                       char buf[static FAILOVER_TEXT_MAX]);

/* For apply; only -ENOMEM is returned. W is any swap: it begins, leaves STOPPING, or leaves SWAPPING. */
must_use int standbys__swap_begun(struct state *s, const Orlop__Swap *w);
must_use int standbys__stop_old_tasks(struct state *s, const Orlop__Swap *w);
must_use int standbys__update_after_swap(struct state *s, const Orlop__Swap *w);
/* The new snapshot M has the diverged volumes of NODE. */
must_use int standbys__record_diverged_saved(struct state *s, const Orlop__Snap *m,
                                             const char *node);

#endif
