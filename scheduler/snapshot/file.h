// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/file.h - the head of a snapshot's file, and the row that is made of one.
 *
 * Role     a file gives files alone. How they are run is the revision that the app has when they come in.
 * Thread   [loop]. Results are in the arena, and may borrow from the arguments.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_FILE_H
#define ORLOP_SCHEDULER_SNAPSHOT_FILE_H

#include "proto/identity/seal.h"
#include "proto/snapshot_file.h"
#include "scheduler/state/snaps.h"

/* KEY: NULL, or SNAP_FILE_KEY_BYTES that encrypt the packs; then nothing of the head is in clear either. */
must_use int snap_file_make(struct arena *a, const struct state *s, struct seal *seal,
                            const Orlop__Snap *m, uint8_t *key, Orlop__SnapFileHead *ret,
                            struct err *why);
/* SEAL NULL: it is believed without one. -EPERM: this cluster has not sealed it, or not as it is. */
must_use int snap_file_open(struct arena *a, struct seal *seal, const Orlop__SnapFileHead *head,
                            const Orlop__SnapFileContent **ret, struct err *why);
/* The row for C, of the app of the same name that the tenant of Q has, and the node where its trees are to be.
 * Refuses parts that this app has no place for. */
must_use int snap_file_row(struct arena *a, const struct state *s,
                           const Orlop__SnapImportRequest *q, const Orlop__SnapFileContent *c,
                           Orlop__EntrySnapAdd *ret, char **ret_node, struct err *why);

#endif
