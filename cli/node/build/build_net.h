// SPDX-License-Identifier: Apache-2.0
/* The build sandbox's network: it reaches what the host does, except loopback, containers and cloud metadata.
 * slirp4netns connects as a host process, which containers do not block. Packets are therefore filtered in a
 * separate gateway namespace: a step can send raw packets that bypass the sandbox's IP routes. */
#ifndef ORLOP_CLI_BUILD_BUILD_NET_H
#define ORLOP_CLI_BUILD_BUILD_NET_H

#include <sys/types.h>

#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/model/pools.h"

/* Writes the blocked ranges as `ip -batch` lines. ROUTES is /proc/net/route, and is modified. POOLS may be NULL. */
void build_net_format_block_routes(char *routes, const struct pools *pools, struct buf *ret);
/* Saves the blocked ranges in the build's DIR. */
must_use int build_net_save_block_routes(const struct paths *p, const char *dir, struct err *err);

/* Connects the namespace of process ROOM, and moves the caller into the gateway's. Returns 0 or an exit code. */
must_use int build_net_connect_sandbox(const char *dir, pid_t room);

#endif
