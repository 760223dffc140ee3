// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/prepare_task.h - everything that an attempt needs before the keeper is asked:
 * root, mounts, files, cgroup, seccomp program, the SandboxSpec.
 *
 * Role     one blocking call for the pool, its input copied or immutable. On failure its
 *          descriptors are closed; what it made on disk and in cgroups is removed by
 *          cleanup_attempt(), which runs before anything else of the task starts.
 * Thread   prepare_task_run [pool], the rest [loop].
 * Limits   LIMIT_MOUNTS mounts, LIMIT_NETWORKS networks a task.
 */
#ifndef ORLOP_AGENT_PREPARE_PREPARE_TASK_H
#define ORLOP_AGENT_PREPARE_PREPARE_TASK_H

#include "agent/prepare/dirs.h"
#include "agent/prepare/prepared.h"

/* *ret_retry: the failure may pass by itself (no memory, no space, busy). */
must_use int prepare_task_run(const struct prepare_input *in, struct prepared **ret,
                              bool *ret_retry, struct err *err);
bool prepare_may_pass(int code); /* such a failure */

/* What the service's image says, without preparing: stop signal and health check of a task that was
 * found running. The result lives in a struct prepared without descriptors. [pool] */
must_use int prepare_task_describe(const struct prepare_input *in, struct prepared **ret,
                                   struct err *err);

/* The root of a task that does not run: a mount of nobody's. [any] */
struct prepare_root {
    const char *task, *digest;
    bool is_new;           /* it has never run, and is to start with this root, ... */
    uint64_t bytes, files; /* ... which may have so many; 0: any number */
};
must_use int prepare_open_root(const struct paths *paths, struct image_store *images,
                               const struct prepare_root *root, struct err *err);

/* The links of a sandbox, one for each network in their order; the first that leads outside has the
 * default route. NULL: no memory. [any] */
Orlop__SandboxLink **prepare_task_links(struct arena *a, const char *sandbox,
                                        const struct prepare_network *networks, size_t n);

#endif
