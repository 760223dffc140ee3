// SPDX-License-Identifier: Apache-2.0
/* Long-polls the state of one container. */
#ifndef ORLOP_CLI_CLIENT_CONTAINER_H
#define ORLOP_CLI_CLIENT_CONTAINER_H

#include "client.h"
#include "wait.h"

/* Returns when the state of NAME (or ID) differs from *SEEN. Start *SEEN at 0 to return immediately, or at
 * CONTAINER_ABSENT to await creation. *RET is in A. -ENOENT: removed, or not created within a second; -EINTR after
 * Ctrl-C. */
enum { CONTAINER_ABSENT = 1 };
must_use int container_wait_for_change(struct client *c, const char *name, uint64_t *seen,
                                       struct arena *a, const Orlop__TaskInspectAnswer **ret,
                                       struct err *err);
/* The same for a command that must end, but it also returns without a new step, every WAIT_POLL_MS. It empties A first.
 * -EDEADLK: the container is blocked, and ERR's text is not set: (*RET)->info->blocker has the reason. */
must_use int container_poll(struct client *c, const char *name, uint64_t *seen, struct wait *w,
                            struct arena *a, const Orlop__TaskInspectAnswer **ret, struct err *err);

bool container_has_ended(const Orlop__TaskInfo *t);
/* Shell-style exit code. If the container never ran, prints the reason and returns 125. */
int container_exit_code(const Orlop__TaskInfo *t);

#endif
