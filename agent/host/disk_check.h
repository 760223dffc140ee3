// SPDX-License-Identifier: Apache-2.0
/* Checks free space in the state directory on each heartbeat. Event loop only. */
#ifndef ORLOP_AGENT_HOST_DISK_CHECK_H
#define ORLOP_AGENT_HOST_DISK_CHECK_H

#include "agent/core/core.h"
#include "proto/base/disk.h"

/* Also has the reserve (runtime/linux/reserve.h) refilled once the disk has room for it. */
must_use int disk_check(struct core *c, struct disk_space *ret);

#endif
