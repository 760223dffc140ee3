// SPDX-License-Identifier: Apache-2.0
/* Imports a snapshot file. Streams its packs to one node, with garbage collection suspended there, then logs the
 * snapshot. Each import buffers one flow control window; the node limits their number. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_IMPORT_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_IMPORT_H

#include "leader.h"
#include "snapshot_pack.pb-c.h"

/* Responds on STREAM. FOREIGN skips signature verification. */
void import_snapshot(struct snapshots *x, struct bus_stream *stream,
                     const Orlop__SnapImportRequest *q, bool foreign);
/* Responds with the SnapInfo of snapshot KEY, if it has that ID. */
bool import_respond_with_snapshot(struct sched *s, struct bus_stream *stream, const char *key,
                                  uint64_t id);

#endif
