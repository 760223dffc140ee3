// SPDX-License-Identifier: Apache-2.0
/* Cgroup names: "<sandbox>-<container ID>", because monitoring tools look for the ID. Containers started by 0.2 or
 * earlier use the sandbox name alone. Any thread.
 * A tenant's containers share a group, "...@<hash of tenant>", so that resources passed between them stay charged.
 * Micro-VMs do not: they share nothing, and their templates belong to the node. */
#ifndef ORLOP_AGENT_PREPARE_CGROUP_NAME_H
#define ORLOP_AGENT_PREPARE_CGROUP_NAME_H

#include "agent/reconcile/task.h"
#include "proto/base/paths.h"

enum { CGROUP_NAME_MAX = TASK_SANDBOX_MAX };

/* Builds the name of a new cgroup. */
void cgroup_name_format(const char *sandbox, const Orlop__TaskSpec *task,
                        char buf[static CGROUP_NAME_MAX]);
/* Returns BUF with the existing cgroup's name, or else a new name. If TASK is NULL, searches all cgroups. */
const char *cgroup_name_find_existing(const struct paths *p, const char *sandbox,
                                      const Orlop__TaskSpec *task,
                                      char buf[static CGROUP_NAME_MAX]);
/* The same for T's current attempt. */
const char *cgroup_name_of_task(const struct paths *p, const struct task *t,
                                char buf[static CGROUP_NAME_MAX]);

#endif
