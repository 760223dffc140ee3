// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/sweeps.h - nodes are told what the state names, so that all else goes.
 *
 * Role     those that have had something of a row that is gone; and all, by each new leader. A state that has never had a
 *          snapshot sweeps nothing unasked: it may be about to be restored from a backup.
 * Thread   [loop].
 * Limits   SWEEPS_A_SECOND nodes are asked in a second.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_SWEEPS_H
#define ORLOP_SCHEDULER_SNAPSHOT_SWEEPS_H

#include "leader.h"

enum { SWEEPS_A_SECOND = 16, SWEEPS_BEGUN_MAX = 8 };

/* May APP begin something that takes room on NODE? What waits for a sweep counts for no quota, and a tenant can keep the sweep
 * of its store away by being busy there: so one with a quota of disk begins SWEEPS_BEGUN_MAX while one is due. -EBUSY. */
must_use int sweeps_admit(struct snapshots *x, const char *node, const char *app, struct err *why);

/* NODE gets trees of APP that no row names yet: its tenant's store is left out. LITTER: none will. */
void sweeps_hold(struct snapshots *x, const char *node, const char *app);
void sweeps_release(struct snapshots *x, const char *node, const char *app, bool litter);

void sweeps_tick(struct snapshots *x); /* while we lead */
void sweeps_fini(struct snapshots *x); /* after the bus has closed */

#endif
