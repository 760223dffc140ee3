// SPDX-License-Identifier: Apache-2.0
/* The last step of an exec: forking into the container's PID namespace with CLONE_PARENT.
 * Setup runs outside that namespace, where the container cannot trace it. The new pid is returned through a shared
 * page that the new process does not inherit, so a tracer cannot forge it. */
#ifndef ORLOP_CONTAINER_HANDOVER_H
#define ORLOP_CONTAINER_HANDOVER_H

#include <sys/types.h>

#include "proto/base/err.h"

struct handover { /* the shared page; container_exec_next() reads and frees it */
    pid_t pid;
};

/* Returns NULL if out of memory. */
struct handover *handover_open(void);
/* The keeper calls this after the clone, so that later children do not inherit the page. */
must_use int handover_keep(struct handover *h);

/* Forks: returns 0 in the new process while the caller exits with 0, or returns an error. */
must_use int handover_leave(struct handover *h);

#endif
