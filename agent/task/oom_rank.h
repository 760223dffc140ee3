// SPDX-License-Identifier: Apache-2.0
/* Decides which containers the kernel kills last when the node runs out of memory, and sets their oom_score_adj.
 *
 * The kernel kills the process with the highest sum of its share of the memory and that score, both in thousandths. So a rank
 * protects a process until it is larger than those of the next rank by two fifths of the memory. */
#ifndef ORLOP_AGENT_TASK_OOM_RANK_H
#define ORLOP_AGENT_TASK_OOM_RANK_H

#include <stdint.h>

#include "agent.pb-c.h"

enum oom_rank {
    OOM_RANK_WITHIN_RESERVATION,
    OOM_RANK_HAS_DATA,
    OOM_RANK_OTHER,
    OOM_RANK_EXPLICIT, /* the service sets its own score */
};

/* Pure. A tenant gets no protection: it could claim it at no cost. */
bool oom_rank_depends_on_usage(const Orlop__TaskSpec *task);
enum oom_rank oom_rank_of(const Orlop__TaskSpec *task, bool has_anonymous_volumes,
                          uint64_t used_bytes);
/* Pure. Ordinary containers keep Docker's score of 0, unless the agent may not lower a score; then all are raised. */
int oom_rank_score(enum oom_rank rank, bool may_lower);

/* Lowering needs CAP_SYS_RESOURCE in the initial user namespace, which a node inside a container may lack. */
bool oom_rank_may_lower(void);
/* Sets the score of each process in the cgroup that has not chosen one for itself. Best effort. */
void oom_rank_apply(const char *parent, const char *cgroup, enum oom_rank rank, bool may_lower);

#endif
