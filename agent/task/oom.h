// SPDX-License-Identifier: Apache-2.0
/* Detects OOM kills in containers whose main process survives, and raises REC_EV_OOM. It polls the system-wide
 * counter every OOM_POLL_MS and reads the cgroups only when that changes. Kills during an agent restart are reported
 * afterwards. It also owns and polls the memory watch. Event loop only. */
#ifndef ORLOP_AGENT_TASK_OOM_H
#define ORLOP_AGENT_TASK_OOM_H

#include "agent/core/core.h"

struct oom;

enum { OOM_POLL_MS = 1000 };

must_use int oom_new(struct core *core, struct oom **ret);
void oom_close(struct oom *o);

/* As memory_watch_initial_score, memory_watch_explain_kill and memory_watch_report. O may be NULL. */
int oom_initial_score(const struct oom *o);
bool oom_was_shortage(struct oom *o, const struct task *t, const char *cgroup);
Orlop__MemoryShortage *oom_report_shortage(struct oom *o);

#endif
