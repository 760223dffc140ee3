// SPDX-License-Identifier: Apache-2.0
/* Garbage collection of snapshot data: nodes get the list of referenced trees and delete the rest. It runs on nodes
 * that held a deleted record's data, and on all nodes after a leader change, SNAP_GC_A_SECOND per second. A state
 * that never had a snapshot does not collect on its own, as a backup may be about to be restored. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_GC_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_GC_H

#include "leader.h"

enum { SNAP_GC_A_SECOND = 16, SNAP_GC_BEGUN_MAX = 8 };

/* Admits an operation of APP that uses disk on NODE. Garbage counts towards no quota, and activity delays its
 * collection, so a tenant with a disk quota can start only SNAP_GC_BEGUN_MAX operations while one is due. -EBUSY. */
must_use int snap_gc_admit_operation(struct snapshots *x, const char *node, const char *app,
                                     struct err *why);

/* Suspend and resume collection for APP's tenant while NODE has unreferenced trees. LITTER: they are now garbage. */
void snap_gc_hold(struct snapshots *x, const char *node, const char *app);
void snap_gc_release(struct snapshots *x, const char *node, const char *app, bool litter);
/* Whether a hold made the last collection on NODE skip the tenant of APP. */
bool snap_gc_is_delayed(struct snapshots *x, const char *node, const char *app);

void snap_gc_tick(struct snapshots *x); /* on the leader */
void snap_gc_fini(struct snapshots *x); /* after the bus has closed */

#endif
