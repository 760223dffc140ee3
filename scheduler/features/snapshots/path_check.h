// SPDX-License-Identifier: Apache-2.0
/* Checks the path of a planned restore. Only the nodes that have a snapshot know its files. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PATH_CHECK_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PATH_CHECK_H

#include "scheduler/core/sched.h"
#include "snapshot_api.pb-c.h"

/* Responds to STREAM with PLAN, or fails it if a tree of W lacks its subpath. Both are copied. If a node is too old,
 * busy or unreachable, the plan's `path_checked` is false. */
void path_check_respond(struct sched *s, struct bus_stream *stream, const Orlop__Swap *w,
                        const Orlop__SnapRollbackPlan *plan);

#endif
