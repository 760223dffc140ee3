// SPDX-License-Identifier: Apache-2.0
/* Watches the report file of a running micro-VM with `suspend_after`, and posts REC_EV_SUSPENDED. The agent only
 * observes: orlop-vm suspends and resumes the VM (runtime/vm/suspend.h). Event loop only. */
#ifndef ORLOP_AGENT_TASK_VM_SUSPENSION_H
#define ORLOP_AGENT_TASK_VM_SUSPENSION_H

#include "agent/core/core.h"

/* Call when any task becomes RUNNING. T must stay allocated until vm_suspension_unwatch, which is idempotent. */
void vm_suspension_watch(struct core *core, struct task *t);
void vm_suspension_unwatch(struct task *t);

#endif
