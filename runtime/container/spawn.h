// SPDX-License-Identifier: Apache-2.0
/* Clones the child for a start or an exec and creates its pipes. Runs on the keeper's thread. */
#ifndef ORLOP_CONTAINER_SPAWN_H
#define ORLOP_CONTAINER_SPAWN_H

#include "child.h"

/* Clones into c->clone_cgroup (negative: the current cgroup). On failure no process remains and *ret is unchanged.
 * With a launcher, the child takes over C. */
must_use int spawn__clone(struct child *c, uint64_t flags, bool with_go,
                          struct container_process *ret, struct err *err);
/* Like spawn__clone, in the PID namespace of PIDFD. */
must_use int spawn__clone_into(int pidfd, struct child *c, uint64_t flags, bool with_go,
                               struct container_process *ret, struct err *err);

/* Gets PIDFD's pid in the caller's namespace. -ESRCH if it has exited. */
must_use int spawn__pid_of(int pidfd, pid_t *ret);

#endif
