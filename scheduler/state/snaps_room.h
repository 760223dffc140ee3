// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/snaps_room.h - is there room for one more snapshot, or swap?
 *
 * Role     asked before nodes are, and again by apply. A tenant's snapshots hold together as much as its quota of disk allows,
 *          each counted whole, whatever it shares with others.
 * Thread   [loop]. Pure. -EDQUOT, -ENOSPC, -ENOTSUP, -ENOENT.
 */
#ifndef ORLOP_SCHEDULER_STATE_SNAPS_ROOM_H
#define ORLOP_SCHEDULER_STATE_SNAPS_ROOM_H

#include "snaps.h"

/* OLD goes when that of E is added. */
bool snaps_room_outdated(const struct state *s, const Orlop__EntrySnapAdd *e,
                         const Orlop__Snap *old);
/* RET_BYTES (may be NULL): how much more its parts could have; UINT64_MAX: any. */
must_use int snaps_room_check(const struct state *s, const Orlop__EntrySnapAdd *e,
                              uint64_t *ret_bytes, struct err *why);
must_use int snaps_room_check_swap(const struct state *s, const Orlop__SwapBeginRequest *r,
                                   struct err *why);

/* Swap.aside_bytes of W, which is to begin. */
uint64_t snaps_room_aside(const struct state *s, const Orlop__Swap *w);

#endif
