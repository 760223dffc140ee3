// SPDX-License-Identifier: Apache-2.0
/* Prepares a container start: root file system, mounts, files, cgroup, seccomp filter and SandboxSpec.
 * prepare_task_run blocks, and runs in the thread pool on immutable input. On failure it closes its descriptors;
 * cleanup_attempt() removes its files and cgroup before the next attempt. A task has at most LIMIT_MOUNTS mounts and
 * LIMIT_NETWORKS networks. */
#ifndef ORLOP_AGENT_PREPARE_PREPARE_TASK_H
#define ORLOP_AGENT_PREPARE_PREPARE_TASK_H

#include "agent/prepare/dirs.h"
#include "agent/prepare/prepared.h"

/* *ret_retry: the failure is transient (out of memory or space, busy). */
must_use int prepare_task_run(const struct prepare_input *in, struct prepared **ret,
                              bool *ret_retry, struct err *err);
bool prepare_is_transient(int code); /* true for a transient error */

/* Recovers the stop signal and health check of an adopted running task from its service and image. The result has no
 * descriptors. [pool] */
must_use int prepare_task_describe(const struct prepare_input *in, struct prepared **ret,
                                   struct err *err);

/* Opens the root of a stopped task as a detached mount. Creates it if the task has never run. [any] */
must_use int prepare_open_root(const struct prepare_input *in, struct err *err);

/* Builds one interface per network; the first non-internal one gets the default IP route. Returns NULL when out of
 * memory. [any] */
Orlop__SandboxLink **prepare_task_links(struct arena *a, const char *sandbox,
                                        const struct prepare_network *networks, size_t n);

#endif
