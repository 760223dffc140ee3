// SPDX-License-Identifier: Apache-2.0
/* Starts and stops the local supervisor (anchor) and its daemons, for `orlop dev`. Processes are found by their
 * locks (RUN/ROLE.lock) and awaited by pidfd. */
#ifndef ORLOP_CLI_LINUX_ANCHOR_H
#define ORLOP_CLI_LINUX_ANCHOR_H

#include <stdint.h>
#include <sys/types.h>

#include "cli/core/cli.h"

/* PID that holds RUN/<role>.lock, or 0. */
pid_t anchor_holder(const struct paths *p, const char *role);

/* Whether the keeper exited uncleanly (RUN/fifo is still mounted), so containers may still run. */
bool anchor_was_killed(const struct paths *p);

/* Make RUN and STATE, private to root. 0 or an exit code. */
must_use int anchor_make_dirs(const struct paths *p);

/* Start `orlop-keeper anchor` in a session of its own; its output goes to RUN/logs/anchor.log. */
must_use int anchor_start(const struct paths *p, pid_t *ret_pid);

/* Stops everything (SIGUSR1) and waits. KEEP leaves the keeper and containers running (SIGTERM). Returns an exit
 * code. */
must_use int anchor_stop(const struct paths *p, bool keep, uint32_t timeout_s);

/* Restarts the scheduler and agent, and waits for them. Returns an exit code. */
must_use int anchor_restart_daemons(const struct paths *p, uint32_t timeout_s);

/* Prints to stderr the tail of each daemon log modified since the given time. */
void anchor_print_logs(const struct paths *p, int64_t since_unix_ms);

/* Whether PID is in the cgroup of orlop.service. Only systemd should stop it then, or it is restarted. */
bool anchor_is_unit(pid_t pid);
/* The same, of the text of a /proc/PID/cgroup. */
bool anchor_cgroup_is_unit(const char *text);

#endif
