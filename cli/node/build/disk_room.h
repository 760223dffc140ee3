// SPDX-License-Identifier: Apache-2.0
/* What a build does after it has run out of disk space. */
#ifndef ORLOP_CLI_BUILD_DISK_ROOM_H
#define ORLOP_CLI_BUILD_DISK_ROOM_H

#include "cli/client/client.h"
#include "proto/base/paths.h"

uint64_t disk_room_free_bytes(const struct paths *p); /* 0: unknown */

/* Asks the agent to free what it can, which includes the leftovers of the failed build, and waits for that. Returns whether
 * the disk now has more space than FREE_BEFORE that build, so that another attempt may succeed. */
bool disk_room_make(struct client *c, const struct paths *p, uint64_t free_before);

#endif
