// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/mover.h - the trees of a move, which no snapshot has: captured round by round for the swapper.
 *
 * Role     in STAGING while the services run and nobody stands still, again while rounds get shorter; in STOPPING once more,
 *          when they have ended. After each round the swapper brings and stages the difference. The row learns the last
 *          trees with the step to the next phase; until then the nodes' sweeps are held.
 * Thread   [loop].
 * Limits   MOVER_ROUNDS_MAX rounds while they run. A capture that fails for a passing reason is tried MOVER_TRIES times.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_MOVER_H
#define ORLOP_SCHEDULER_SNAPSHOT_MOVER_H

#include "leader.h"

enum { MOVER_ROUNDS_MAX = 5, MOVER_TRIES = 40 };

struct mover;

/* For the phase that W is in. NULL: that needs none. */
struct mover *mover_begin(struct snapshots *x, const Orlop__Swap *w);
/* W with this round's trees, until mover_again. NULL: not yet, and WAITING or FAILED says why. */
const Orlop__Swap *mover_look(struct mover *m, const Orlop__Swap *w, struct err *waiting,
                              struct err *failed);
/* The nodes have staged this round. True: another one follows. */
bool mover_again(struct mover *m);
void mover_end(struct mover *m); /* NULL allowed */

#endif
