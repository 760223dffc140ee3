// SPDX-License-Identifier: Apache-2.0
/* A replica that continues without the anonymous volumes on a lost node. It does so by itself if they are a cache
 * (data_policy.h), and otherwise after `orlop data rm`. Pure; event loop only.
 *
 * Its tasks on that node are *left behind*. They are superseded (data_inventory.h), so the node keeps their files. They
 * also count as removed containers, so a snapshot saves those files once the node is back (data_unsaved.h). */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_LEFT_BEHIND_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_LEFT_BEHIND_H

#include "scheduler/state/state.h"

/* The task that `orlop data rm` must leave behind before the replica in SLOT can run, or NULL. */
const struct task *data_replica_waits_for(const struct service *svc, uint32_t slot);

/* For apply. T must not be live. The caller settles its slot afterwards. */
void data__leave_behind(struct task *t);
/* For apply: T has been assigned to a node. Returns how many of its predecessors that leaves behind, or -ENOMEM. */
must_use int data__on_task_assigned(struct task *t);

#endif
