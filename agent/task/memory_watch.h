// SPDX-License-Identifier: Apache-2.0
/* Watches the node's memory: keeps the containers' ranks up to date (oom_rank.h), and reports a shortage with its largest
 * users. The containers' usage is read only when the available memory has moved. If the containers' parent cgroup has a
 * limit, that counts as the node's memory too. Event loop only. */
#ifndef ORLOP_AGENT_TASK_MEMORY_WATCH_H
#define ORLOP_AGENT_TASK_MEMORY_WATCH_H

#include "agent/core/core.h"

struct memory_watch;

must_use int memory_watch_new(struct core *core, struct memory_watch **ret); /* mem_free it */
void memory_watch_poll(struct memory_watch *w); /* about once a second */

/* The oom_score_adj of an ordinary container. A new one must not start with a better score, and so have others killed. */
int memory_watch_initial_score(const struct memory_watch *w);

/* The kernel has killed a process in CGROUP, which is T's; T may be NULL. Returns whether the cause was the node's memory,
 * not the container's limit. */
bool memory_watch_explain_kill(struct memory_watch *w, const struct task *t, const char *cgroup);

/* For a heartbeat; NULL if there was no recent shortage. Valid until control returns to the loop. */
Orlop__MemoryShortage *memory_watch_report(struct memory_watch *w);

#endif
