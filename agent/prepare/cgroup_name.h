// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/cgroup_name.h - what the cgroup of an attempt is called: "<sandbox>-<the container's id>".
 *
 * Role     programs that watch a machine find containers by the id in that name. Releases up to 0.2 have called it by the
 *          sandbox alone, and their containers run on.
 *          A tenant's containers are in a group of its own, "...@<hash of its name>", so that what they leave with each other
 *          counts. Not its micro-VMs: they share nothing, and the template that one of them makes is the node's.
 * Thread   [any].
 */
#ifndef ORLOP_AGENT_PREPARE_CGROUP_NAME_H
#define ORLOP_AGENT_PREPARE_CGROUP_NAME_H

#include "agent/reconcile/task.h"
#include "runtime/base/paths.h"

enum { CGROUP_NAME_MAX = TASK_SANDBOX_MAX };

/* What it is to be called. GROUPS: the keeper knows them. */
void cgroup_name_new(const char *sandbox, const Orlop__TaskSpec *task, bool groups,
                     char buf[static CGROUP_NAME_MAX]);
/* The one that is there, else what it is to be called. TASK: NULL when it is not known; then all are looked at. Returns BUF. */
const char *cgroup_name_of(const struct paths *p, const char *sandbox, const Orlop__TaskSpec *task,
                           char buf[static CGROUP_NAME_MAX]);
/* The same of T's present attempt. */
const char *cgroup_name_of_task(const struct paths *p, const struct task *t,
                                char buf[static CGROUP_NAME_MAX]);

#endif
