// SPDX-License-Identifier: Apache-2.0
/* Raises the per-user and system-wide sysctl limits that all containers share, so that one container cannot exhaust
 * them. The memory behind them is charged to the container.
 * The limits stay raised when the agent exits, and are restored when the node is stopped. Event loop only. */
#ifndef ORLOP_AGENT_HOST_KERNEL_LIMITS_H
#define ORLOP_AGENT_HOST_KERNEL_LIMITS_H

/* PROC_SYS is an open /proc/sys. Saves the old values in the file RECORD, never lowers a limit, and logs failures.
 * Does nothing in a private network namespace (`orlop dev --nodes`, tests). */
void kernel_limits_raise(int proc_sys, const char *record);

/* Restores each old value, unless the limit was changed again since. */
void kernel_limits_restore(int proc_sys, const char *record);

#endif
