// SPDX-License-Identifier: Apache-2.0
/* In-place update: applies new limits and networks to a running container (AppApplyRequest.in_place).
 * Call on the event loop. One pool job per task compares the spec with the kernel's state, so the update is
 * idempotent and survives an agent restart. */
#ifndef ORLOP_AGENT_TASK_LIVE_UPDATE_H
#define ORLOP_AGENT_TASK_LIVE_UPDATE_H

#include "agent/agent.h"

void live_update_task(struct agent *a, struct task *t); /* call when T starts running */
void live_update_all(struct agent *a);                  /* call after applying a network view */

#endif
