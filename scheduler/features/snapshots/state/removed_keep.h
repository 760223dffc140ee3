// SPDX-License-Identifier: Apache-2.0
/* Decides what goes into the snapshot of removed containers' data (state/data/data_unsaved.h). No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_REMOVED_KEEP_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_REMOVED_KEEP_H

#include "selection.h"

/* T is unsaved, and its node can be asked for the files. */
static inline bool removed_can_save(const struct task *t) {
    return t->unsaved && (!t->node || t->node->up);
}
/* Whether A is still removing or replacing containers whose data belongs into the same snapshot. */
bool removed_more_tasks_are_ending(const struct app *a);

/* Selects FIRST, and the other tasks of its app that fit into one snapshot with it. Prepares the entry, without the
 * snapshot's name and time. Neither borrows from the state. Call selection_fini even after -ENOMEM. */
must_use int removed_select_snapshot_data(const struct task *first, struct choice *c,
                                          Orlop__EntrySnapAdd *ret);

#endif
