// SPDX-License-Identifier: Apache-2.0
/* `orlop cp` inside a micro-VM. A process packs or unpacks a tar and behaves like an exec: on failure it prints a
 * line to stderr and exits with 1. */
#ifndef ORLOP_GUEST_COPY_H
#define ORLOP_GUEST_COPY_H

#include "runtime/container/container.h"

/* WORKLOAD is the container's init. STDIO is borrowed. */
must_use int copy_spawn_process(const Orlop__KeeperCopy *c, pid_t workload,
                                const int stdio[static 3], struct container_process *ret,
                                struct err *err);

#endif
