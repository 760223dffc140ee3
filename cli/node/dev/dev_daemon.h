// SPDX-License-Identifier: Apache-2.0
/* The development cluster's daemons, `orlop dev --as machine|lan`. Each runs in its own session and is identified by
 * its lock on RUN/ROLE.lock. */
#ifndef ORLOP_CLI_NODE_DEV_DEV_DAEMON_H
#define ORLOP_CLI_NODE_DEV_DEV_DAEMON_H

#include <sys/types.h>

#include "cli/core/cli.h"

/* Start ROLE for P and wait until it is ready. 0 or an exit code, the reason printed. */
must_use int dev_daemon_start(const struct paths *p, const char *role);

/* In the daemon: forks and exits the parent. Returns in the child. */
must_use int dev_daemon_fork_and_exit_parent(void);
/* In the daemon: takes RUN/ROLE.lock, signals readiness, and logs to RUN/logs/ROLE.log from then on. */
must_use int dev_daemon_lock_and_notify_ready(const struct paths *p, const char *role);

#endif
