// SPDX-License-Identifier: Apache-2.0
/* Decides what goes into the snapshot of the data that a restore replaces (Swap.keep_as). No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_KEEP_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_KEEP_H

#include "selection.h"

/* F may overwrite existing files. */
static inline bool keep_is_replaced(const Orlop__SwapFill *f) {
    return f->overwrite || (f->was_here && !f->was_lost);
}

/* The snapshot that W has made, or NULL. */
const Orlop__Snap *keep_find_pre_restore_snapshot(const struct state *s, const Orlop__Swap *w);
/* Selects what W replaces, and prepares the entry that records it. Neither borrows from S or W. Call
 * selection_fini even after -ENOMEM. */
must_use int keep_select_pre_restore_data(const struct state *s, const Orlop__Swap *w,
                                          struct choice *c, Orlop__EntrySnapAdd *ret);

#endif
