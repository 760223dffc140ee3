// SPDX-License-Identifier: Apache-2.0
/* Configures links and IP routes with iproute2, for `dev --nodes` and builds. */
#ifndef ORLOP_CLI_LINUX_IP_BATCH_H
#define ORLOP_CLI_LINUX_IP_BATCH_H

#include <sys/types.h>

#include "cli/core/cli.h"

/* Text for `ip -batch`, run in the network namespace of the process PID (0: this one). */
must_use int ip_batch(pid_t pid, const char *text);
/* The same, in the network namespace at the path NETNS (NULL: this one). */
must_use int ip_batch_at(const char *netns, const char *text);

#endif
