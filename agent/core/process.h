// SPDX-License-Identifier: Apache-2.0
/* Opens /proc entries of a container's init process, guarding against PID reuse.
 * Any thread. Access to stat, root, ns/ and fd/ blocks while the process is in execve(2), which a CPU-throttled
 * tenant can prolong, so use a thread charged to that tenant. */
#ifndef ORLOP_AGENT_CORE_PROCESS_H
#define ORLOP_AGENT_CORE_PROCESS_H

#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

/* Returns a descriptor of /proc/PID, pinned to that process. -ESRCH: its start time is not START_TICKS. */
must_use int process_open_by_start_time(pid_t pid, uint64_t start_ticks);
/* Opens LINK ("root" or "ns/net") with FLAGS. -ESRCH: as above, or the process is exiting. */
must_use int process_open_proc_link(pid_t pid, uint64_t start_ticks, const char *link, int flags);
/* Opens /proc/PID without blocking if it is in SANDBOX's cgroup. For statistics only: users can forge cgroup names. */
must_use int process_open(pid_t pid, const char *sandbox);

#endif
