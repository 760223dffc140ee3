// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/rollback.h - the swap that takes an app back to a snapshot.
 *
 * Role     a volume comes back where it is now, and its containers with it; any other container where its files are.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_ROLLBACK_H
#define ORLOP_SCHEDULER_SNAPSHOT_ROLLBACK_H

#include "scheduler/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* `swap`, without its id, and `manifest` of RET: in A, and borrowed from S. Refuses what `up` of that revision would be refused for. */
must_use int rollback_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                           Orlop__SwapBeginRequest *ret, struct err *why);

/* Which containers go on from the memory that W has brought them, and why the others do not. The sentences are in A. */
void rollback_tell_memories(struct arena *a, const struct state *s, const Orlop__Swap *w,
                            Orlop__SwapStatusAnswer *ret);

#endif
