// SPDX-License-Identifier: Apache-2.0
/* Decides which data of a backup the restore of some services, or of one path, needs. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_FETCH_SCOPE_H
#define ORLOP_SCHEDULER_FEATURES_BACKUPS_STATE_FETCH_SCOPE_H

#include "backup.pb-c.h"
#include "proto/codec/arena.h"
#include "scheduler/state/state.h"

/* The path that Q needs from the tree of PLACE; "": all of it; NULL: nothing. SPEC is the saved app.
 * An invalid selection needs nothing, and the rollback reports it. */
char *fetch_scope_requested_subpath(struct arena *a, const struct spec *spec,
                                    const Orlop__BackupFetchRequest *q,
                                    const Orlop__SnapPlace *place);
/* For a request with a path: the node that has PLACE now, or NULL. A part of a tree cannot be sent on to it. */
const struct node *fetch_scope_destination_node(const struct state *s,
                                                const Orlop__BackupFetchRequest *q,
                                                const Orlop__SnapPlace *place);

#endif
