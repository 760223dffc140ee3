// SPDX-License-Identifier: Apache-2.0
/* cli/link/container.h - one container, followed step by step.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_CONTAINER_H
#define ORLOP_CLI_CONTAINER_H

#include "client.h"
#include "wait.h"

/* NAME, a container's name or id, at once the first time; from then on when it is at another step than
 * *SEEN, which begins as 0, or as CONTAINER_ABSENT for one that is about to come. *RET is in A.
 * -ENOENT: it is gone, or has not come within a second; -EINTR after ^C. */
enum { CONTAINER_ABSENT = 1 };
must_use int container_step(struct client *c, const char *name, uint64_t *seen, struct arena *a,
                            const Orlop__TaskInspectAnswer **ret, struct err *err);
/* The same for a command that must end, but it also returns without a new step, every WAIT_POLL_MS. It empties A first.
 * -EDEADLK: the container is blocked, and ERR's text is not set: (*RET)->info->blocker has the reason. */
must_use int container_poll(struct client *c, const char *name, uint64_t *seen, struct wait *w,
                            struct arena *a, const Orlop__TaskInspectAnswer **ret, struct err *err);

/* CONTAINER, or TASK from a scheduler of an older release. */
static inline const char *container_id(const char *container, const char *task) {
    return str_empty(container) ? task : container;
}

bool container_has_ended(const Orlop__TaskInfo *t);
/* As a shell has it; of one that never ran 125, after the reason was printed. */
int container_exit_code(const Orlop__TaskInfo *t);

#endif
