// SPDX-License-Identifier: Apache-2.0
/* Restarts containers for `orlop watch` and reports the result. Unlike `orlop restart`, it does not wait for health
 * checks, since the next edit may be the fix. */
#ifndef ORLOP_CLI_OPERATIONS_WATCH_RESTART_H
#define ORLOP_CLI_OPERATIONS_WATCH_RESTART_H

#include "cli/client/client.h"

/* Restarts or starts SERVICE's containers, but not its dependents. An immediate exit is reported with its code and
 * last log line, and is not an error. Returns 0 or an exit code. */
must_use int watch_restart(struct cli *cli, const char *app, const char *service);
/* Stops container NAME and waits, so that its node does not restart it during a copy. */
must_use int watch_stop_container(struct cli *cli, const char *app, const char *name);

#endif
