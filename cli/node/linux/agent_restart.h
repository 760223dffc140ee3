// SPDX-License-Identifier: Apache-2.0
/* A node's agent restarts when the node becomes a cluster. Requests that reach the old process fail. */
#ifndef ORLOP_CLI_LINUX_AGENT_RESTART_H
#define ORLOP_CLI_LINUX_AGENT_RESTART_H

#include <sys/types.h>

#include "cli/client/client.h"
#include "cli/core/cli.h"

/* Call before CLUSTER_INIT. The PID of this machine's agent; 0 if there is none, or if it is already in a cluster. */
pid_t agent_restart_get_old_pid(struct cli *cli);
/* If this machine was the one that was initialized, waits until the successor of OLD is connected. Returns an exit code. */
int agent_restart_wait(struct cli *cli, struct client *c, pid_t old);

#endif
