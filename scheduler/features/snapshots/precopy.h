// SPDX-License-Identifier: Apache-2.0
/* Iterative pre-copy for a move. In STAGING it captures the running services' files without freezing, for up to
 * PRECOPY_ROUNDS_MAX rounds while they get shorter. In STOPPING it captures once more after they exit. Each difference is
 * streamed to the new node, where the swapper stages it. A failover sends its volumes as patches instead (failover_patches.h).
 * Garbage collection on the nodes is suspended until the next phase logs the
 * final trees. Transient failures get PRECOPY_TRIES attempts. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PRECOPY_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_PRECOPY_H

#include "leader.h"

enum { PRECOPY_ROUNDS_MAX = 5, PRECOPY_TRIES = 40 };

struct precopy;

/* NULL if W's current phase needs no capture. */
struct precopy *precopy_begin(struct snapshots *x, const Orlop__Swap *w);
/* W with this round's trees, until precopy_needs_another_round. NULL: not yet, and WAITING or FAILED says why. */
const Orlop__Swap *precopy_poll(struct precopy *m, const Orlop__Swap *w, struct err *waiting,
                                struct err *failed);
/* The nodes have staged this round. True: another one follows. */
bool precopy_needs_another_round(struct precopy *m);
/* A round has failed with ERR. True: a damaged standby copy may be the cause, so the next round does not rely on that copy. */
bool precopy_retry_without_patches(struct precopy *m, const struct err *err);
void precopy_end(struct precopy *m); /* NULL allowed */

#endif
