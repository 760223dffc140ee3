// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/move.h - the swap that takes a service to another node.
 *
 * Role     with it go the services of its app that share a volume or a namespace with it. Fills come in pairs, without
 *          trees (mover.h has them): a place where it is, then the same where it shall be. `only` names the services that
 *          start there; the others have ended, and are only held.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_MOVE_H
#define ORLOP_SCHEDULER_SNAPSHOT_MOVE_H

#include "scheduler/state/snaps.h"
#include "snapshot_api.pb-c.h"

enum { MOVE_HINT_MAX = 256 };

/* `swap` of RET, without its id: in A, and borrowed from S. */
must_use int move_plan(struct arena *a, const struct state *s, const Orlop__ServiceMoveRequest *q,
                       Orlop__SwapBeginRequest *ret, struct err *why);
/* For the end of a sentence that says what ties T to its node; "": no move would help. */
const char *move_hint(const struct task *t, char buf[static MOVE_HINT_MAX]);

#endif
