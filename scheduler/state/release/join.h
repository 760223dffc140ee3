// SPDX-License-Identifier: Apache-2.0
/* Copies services of the candidate into the accepted release, because they have changed data. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_JOIN_H
#define ORLOP_SCHEDULER_STATE_RELEASE_JOIN_H

#include "scheduler/state/state.h"

/* Stores an accepted release in which SERVICES, a map from their names, have the definitions that they run. Nothing
 * that runs changes. -EINVAL: they fit into it in no way. -ENOMEM. */
must_use int join_accepted_release(struct app *a, const struct map *services, struct err *why);

#endif
