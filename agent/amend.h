// SPDX-License-Identifier: Apache-2.0
/* agent/amend.h - a sandbox that runs follows its task's new limits and networks (AppApplyRequest.in_place).
 *
 * Role     a job of the pool compares with the kernel, not with the spec of before: so it may be done twice, and by the
 *          next agent.
 * Thread   [loop].
 * Limits   one job a task.
 */
#ifndef ORLOP_AGENT_AMEND_H
#define ORLOP_AGENT_AMEND_H

#include "agent/agent.h"

void amend_task(struct agent *a, struct task *t); /* it runs now */
void amend_all(struct agent *a);                  /* the kernel has a new view */

#endif
