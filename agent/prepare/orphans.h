// SPDX-License-Identifier: Apache-2.0
/* Accounts for a tenant's orphaned disk usage: deleted files that are still open, and anonymous volumes that outlive
 * their root or are too large for the next. Each project (quota.h) is tracked until the kernel reports it empty.
 * Inherited micro-VM disks have no project and are measured instead.
 * Runs in the thread pool unless marked. The records are symlinks:
 * STATE/projects/NUMBER: "<tenant>@" and the project's directory, relative to STATE
 * STATE/tasks/ID/room: "<tenant>@" and the bytes allowed for the task's anonymous disks */
#ifndef ORLOP_AGENT_PREPARE_ORPHANS_H
#define ORLOP_AGENT_PREPARE_ORPHANS_H

#include "proto/agent.pb-c.h"
#include "proto/base/paths.h"

/* Records DIR, a root or volume of TASK. A no-op without a disk quota. [any] */
must_use int orphans_record_project_owner(const struct paths *p, const Orlop__TaskSpec *task,
                                          const char *dir, struct err *err);

/* Records that TASK may hold inherited anonymous volumes, even if it never starts. [loop] */
must_use int orphans_record_volume_allowance(const struct paths *p, const Orlop__TaskSpec *task,
                                             struct err *err);

/* Call after recording TASK's directories and joining its anonymous volumes to its root. Caps the tenant's orphaned
 * data at its quota; -EDQUOT if that is already exceeded. */
must_use int orphans_check_within_quota(const struct paths *p, const Orlop__TaskSpec *task,
                                        struct err *err);

#endif
