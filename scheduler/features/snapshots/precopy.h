// SPDX-License-Identifier: Apache-2.0
/* Iterative pre-copy for a move. In STAGING it captures the running services' files without freezing, for up to
 * MOVER_ROUNDS_MAX rounds while they get shorter. In STOPPING it captures once more after they exit. The swapper
 * transfers and stages each difference. Garbage collection on the nodes is suspended until the next phase logs the
 * final trees. Transient failures get MOVER_TRIES attempts. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PRECOPY_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PRECOPY_H

#include "leader.h"

enum { MOVER_ROUNDS_MAX = 5, MOVER_TRIES = 40 };

struct mover;

/* NULL if W's current phase needs no capture. */
struct mover *mover_begin(struct snapshots *x, const Orlop__Swap *w);
/* W with this round's trees, until mover_again. NULL: not yet, and WAITING or FAILED says why. */
const Orlop__Swap *mover_look(struct mover *m, const Orlop__Swap *w, struct err *waiting,
                              struct err *failed);
/* The nodes have staged this round. True: another one follows. */
bool mover_again(struct mover *m);
void mover_end(struct mover *m); /* NULL allowed */

#endif
