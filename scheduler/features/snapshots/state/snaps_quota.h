// SPDX-License-Identifier: Apache-2.0
/* Capacity checks for snapshots and swaps, run before nodes start work and again at apply. A tenant's snapshots may
 * total its disk quota, each counted in full despite deduplication. Pure; event loop only.
 * Errors: -EDQUOT, -ENOSPC, -ENOTSUP, -ENOENT. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAPS_QUOTA_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SNAPS_QUOTA_H

#include "snaps.h"

struct expiry_cursor { /* starts zeroed */
    size_t automatic, of_app;
};
/* The next snapshot that E replaces, which the caller may delete; NULL after the last. */
const Orlop__Snap *snaps_quota_next_expired(const struct state *s, const Orlop__EntrySnapAdd *e,
                                            struct expiry_cursor *at);
/* RET_BYTES (may be NULL) gets the remaining allowance; UINT64_MAX: unlimited. */
must_use int snaps_quota_check(const struct state *s, const Orlop__EntrySnapAdd *e,
                               uint64_t *ret_bytes, struct err *why);
must_use int snaps_quota_check_swap(const struct state *s, const Orlop__SwapBeginRequest *r,
                                    struct err *why);

/* The allowance for the next copy of the stored record M, which counts like a snapshot; UINT64_MAX: unlimited. */
uint64_t snaps_quota_standby_bytes_left(const struct state *s, const Orlop__Standby *m);

/* Such a swap replaces no data, and the new app already counts towards the disk quota. */
bool snaps_quota_starts_sandbox(const Orlop__SwapBeginRequest *r);
/* The snapshots of sandboxes share most of their data, and only a node knows how much. So M is limited by the size of its
 * tenant's store there (CaptureRequest.store_counts). */
bool snaps_quota_is_of_store(const struct state *s, const Orlop__Snap *m);
/* Computes Swap.aside_bytes for the new swap W. */
uint64_t snaps_quota_undo_bytes(const struct state *s, const Orlop__Swap *w);

#endif
