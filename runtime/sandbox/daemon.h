// SPDX-License-Identifier: Apache-2.0
#ifndef ORLOP_RUNTIME_SANDBOX_DAEMON_H
#define ORLOP_RUNTIME_SANDBOX_DAEMON_H

/* Without ARGS, it is PID 1 of the workload, and serves the listener on stdin. With "USER COMMAND...", it executes the
 * command as the daemon would; USER may be "". Returns an exit code. */
int sandbox_daemon_main(const char **args);

#endif
