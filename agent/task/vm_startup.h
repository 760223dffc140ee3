// SPDX-License-Identifier: Apache-2.0
/* Tracks booting micro-VMs by watching their report files. It delays the keeper's start event until the guest has
 * executed the workload, so a failure in the guest counts as a failed start. Event loop only. */
#ifndef ORLOP_AGENT_TASK_VM_STARTUP_H
#define ORLOP_AGENT_TASK_VM_STARTUP_H

#include "agent/core/core.h"

/* Defers REC_EV_STARTED for T, whose QEMU container E has started; T must stay allocated. Returns false, without an
 * event, if the workload already runs or the report cannot be watched. */
bool vm_startup_watch(struct core *core, struct task *t, const struct rec_entry *e);
/* Handles E's exit. Returns true if the workload never ran and the failure was reported to the reconciler. */
bool vm_startup_report_failed_boot(struct core *core, struct task *t, const struct rec_entry *e);
void vm_startup_unwatch(struct task *t); /* idempotent */

#endif
