// SPDX-License-Identifier: Apache-2.0
/* cli/dev/role.h - the processes behind a cluster on one machine: `orlop dev --as machine|lan`, in a
 * session of their own, each known by the lock that it holds on RUN/ROLE.lock.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_DEV_ROLE_H
#define ORLOP_CLI_DEV_ROLE_H

#include <sys/types.h>

#include "cli/cli.h"

/* Start ROLE for P and wait until it is ready. 0 or an exit code, the reason printed. */
must_use int role_start(const struct paths *p, const char *role);

/* In the role: leave the process that was started, which ends. Returns in the child. */
must_use int role_leave_parent(void);
/* In the role: take RUN/ROLE.lock, tell who waits that it is ready, and say the rest to
 * RUN/logs/ROLE.log. */
must_use int role_ready(const struct paths *p, const char *role);

#endif
