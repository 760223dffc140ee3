// SPDX-License-Identifier: Apache-2.0
/* Remembers the original of a clone after `down`, until `down -v`. Otherwise the next `up` would mount the original's
 * volumes. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_REMOVED_CLONES_H
#define ORLOP_SCHEDULER_STATE_DATA_REMOVED_CLONES_H

#include "scheduler/state/state.h"

enum { REMOVED_CLONES_MAX = 4096 }; /* for each tenant, and for the administrator */

/* The original's name if APP is a clone, whether it is deployed or down; otherwise NULL. */
const char *removed_clones_original_of(const struct state *s, const char *app);
/* App.clone_egress, also while the clone is down. */
const char *removed_clones_egress_of(const struct state *s, const char *app);

/* -EDQUOT: A is a clone, and `down` without -v could not record that. */
must_use int removed_clones_check_room(const struct state *s, const struct app *a, struct err *why);

/* For apply and Raft snapshots. Only -ENOMEM is returned. */
must_use int removed_clones_app_removing(struct state *s, const struct app *a, bool volumes);
must_use int removed_clones_put(struct state *s, const Orlop__RemovedClone *m);
void removed_clones_forget(struct state *s, const char *app);
void removed_clones_forget_tenant(struct state *s, const char *tenant);

#endif
