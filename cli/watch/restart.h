// SPDX-License-Identifier: Apache-2.0
/* cli/watch/restart.h - containers start with what was copied into them, and it is said what becomes of them.
 *
 * Role     as `orlop restart`, but no health check is waited for: the next change may be what mends it.
 * Thread   one.
 */
#ifndef ORLOP_CLI_WATCH_RESTART_H
#define ORLOP_CLI_WATCH_RESTART_H

#include "cli/link/client.h"

/* Restart, or start, the containers of SERVICE, without those that depend on it. One that has ended a moment
 * later is told with its exit code and its last line. 0, also then, or an exit code. */
must_use int watch_restart(struct cli *cli, char *app, char *service);
/* Stop the container NAME and wait for its end: its node starts it no more while files are copied. */
must_use int watch_stop(struct cli *cli, char *app, char *name);

#endif
