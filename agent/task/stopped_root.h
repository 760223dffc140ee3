// SPDX-License-Identifier: Apache-2.0
/* Opens the root of a stopped container for a copy. Runs the steps of prepare/stopped_fs.h on threads, and the mounts
 * that can hang in helper processes. Event loop only. */
#ifndef ORLOP_AGENT_TASK_STOPPED_ROOT_H
#define ORLOP_AGENT_TASK_STOPPED_ROOT_H

#include "agent/agent.h"
#include "agent/exec/exec.h"

/* CB is called once, later. REQ must stay valid until then. */
void stopped_root_mount_for_copy(struct agent *a, const struct task *t,
                                 const Orlop__CopyRequest *req, copy_root_cb cb, void *ctx);

#endif
