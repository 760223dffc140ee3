// SPDX-License-Identifier: Apache-2.0
/* agent/machines.h - micro-VMs that boot: their jail was started, their workload was not yet.
 *
 * Role     between the keeper's messages and the reconciler, so that to all others a task runs when its
 *          workload does, and a start that fails in the guest is one that failed.
 * Thread   [loop]
 * Owns     a watch of the file that each machine reports to, until it runs or has ended.
 */
#ifndef ORLOP_AGENT_MACHINES_H
#define ORLOP_AGENT_MACHINES_H

#include "agent/core/core.h"

/* The keeper has started the jail E of T, whose row is kept: REC_EV_STARTED comes when its workload was exec'ed.
 * False, and none comes: the workload runs already, or its report cannot be watched. */
bool machines_hold(struct core *core, struct task *t, const struct rec_entry *e);
/* E has ended. True: before its workload ran, and the reconciler was told why. */
bool machines_ended(struct core *core, struct task *t, const struct rec_entry *e);
void machines_let_go(struct task *t); /* harmless when it is not held */

#endif
