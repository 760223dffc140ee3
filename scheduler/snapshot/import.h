// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/import.h - a file becomes a snapshot.
 *
 * Role     passes the packs on to one node, whose sweeps wait, and writes the row when that has all trees.
 * Thread   [loop].
 * Limits   a window of bytes each; the node bounds how many there are.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_IMPORT_H
#define ORLOP_SCHEDULER_SNAPSHOT_IMPORT_H

#include "leader.h"
#include "snapshot_pack.pb-c.h"

/* Answers STREAM. FOREIGN: no seal is looked for. */
void import_snapshot(struct snapshots *x, struct bus_stream *stream,
                     const Orlop__SnapImportRequest *q, bool foreign);
/* With the SnapInfo of the row KEY, if it has that ID. */
bool import_answer(struct sched *s, struct bus_stream *stream, const char *key, uint64_t id);

#endif
