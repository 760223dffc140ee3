// SPDX-License-Identifier: Apache-2.0
/* Keeps serving containers running across the restore of a backup that predates them.
 * If the backup wants their service and replica, they replace its stale tasks. Where the definition differs, they
 * count as an older revision and get a rolling update. Part of apply, so -ENOMEM is fatal. */
#ifndef ORLOP_SCHEDULER_STATE_PERSIST_RESTORE_RUNNING_H
#define ORLOP_SCHEDULER_STATE_PERSIST_RESTORE_RUNNING_H

#include "scheduler/state/state.h"

/* OLD is a Raft snapshot of the state before the restore. */
must_use int restore_adopt_running_tasks(struct state *s, const uint8_t *old, size_t len);

#endif
