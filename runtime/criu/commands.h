// SPDX-License-Identifier: Apache-2.0
/* Checkpoint and restore. CRIU saves the processes, their IPC namespace and private tmpfs mounts. The new container
 * provides the cgroup, network, host name, streams and external mounts.
 * The checkpoint's file CRIU_OUTSIDE holds NUL-terminated strings: CRIU's names for the three streams ("" if not a
 * FIFO), then the external mount targets, which CRIU refers to by index. */
#ifndef ORLOP_RUNTIME_CRIU_COMMANDS_H
#define ORLOP_RUNTIME_CRIU_COMMANDS_H

#include <stdint.h>

#include "proto/base/err.h"

#define CRIU_OUTSIDE "orlop-outside"
enum { CRIU_STREAMS = 3, CRIU_OUTSIDE_BYTES = 1 << 20 };

struct criu_save {
    const char *criu, *pid, *cgroup_parent, *cgroup, *streams, *probes;
};

must_use int criu_save(const struct criu_save *s, struct err *err);
must_use int criu_resume(const char *criu, int32_t *ret_pid, struct err *err);

#endif
