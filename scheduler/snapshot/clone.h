// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/clone.h - the swap that makes a new app of a snapshot.
 *
 * Role     each part goes to the node that is asked for, or else where it was taken; those of a global service always there.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_CLONE_H
#define ORLOP_SCHEDULER_SNAPSHOT_CLONE_H

#include "scheduler/state/snaps.h"
#include "snapshot_api.pb-c.h"

/* `swap`, without its id, and `manifest` of RET: in A, and borrowed from S and Q. Refuses what `up` would be refused for. */
must_use int clone_plan(struct arena *a, const struct state *s, const Orlop__Snap *m,
                        const Orlop__AppCloneRequest *q, Orlop__SwapBeginRequest *ret,
                        struct err *why);
/* What that would refuse of a snapshot that is taken now. */
must_use int clone_foresee(struct arena *a, const struct state *s, const Orlop__AppCloneRequest *q,
                           struct err *why);

#endif
