// SPDX-License-Identifier: Apache-2.0
/* Removes the resources of an attempt or task, and orphans left by a crash. Idempotent; runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_CLEANUP_H
#define ORLOP_AGENT_PREPARE_CLEANUP_H

#include "proto/base/paths.h"
#include "proto/base/str.h"

/* Removes the cgroup and private files of SANDBOX ("<task>-<boot>.<attempt>"). Interfaces disappear with its
 * namespace; check with net_link_exists. */
must_use int cleanup_attempt(const struct paths *p, const char *sandbox, const char *cgroup,
                             struct err *err);

/* Removes TASK's upper layer, anonymous volumes and log. Named volumes stay. */
must_use int cleanup_task(const struct paths *p, const char *task, struct err *err);

/* Removes orphaned cgroups, and directories in STATE/tasks and RUN/private. KNOWN has one sandbox name for each task:
 * that of the last attempt that the caller cleans up, or with attempt 0. A later attempt is an orphan too, because an
 * attempt is recorded only after its preparation. Continues after errors and returns the first. */
must_use int cleanup_strays(const struct paths *p, const struct strv *known, struct err *err);

/* Unmounts roots that a killed agent had not yet detached. Call on the event loop before preparing any task. */
void cleanup_stale_mounts(const struct paths *p);

#endif
