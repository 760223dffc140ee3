// SPDX-License-Identifier: Apache-2.0
/* The guest's part of `suspend_after`: finds work that causes no traffic, and that the host therefore cannot see. */
#ifndef ORLOP_RUNTIME_GUEST_IDLE_H
#define ORLOP_RUNTIME_GUEST_IDLE_H

#include "serve.h"

/* Returns whether W, whose first process is PID, has no TCP client and uses little CPU time and no disk. If so, it
 * syncs the file systems, because a suspended guest writes nothing back. Blocks for at least 100 ms. */
bool idle_check_and_sync(const struct guest_workload *w, pid_t pid);

#endif
