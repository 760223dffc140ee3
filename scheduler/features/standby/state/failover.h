// SPDX-License-Identifier: Apache-2.0
/* Decides whether a failover is safe, and plans its swap. Pure; event loop only. See ../README.md. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_STATE_FAILOVER_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_STATE_FAILOVER_H

#include "group.h"
#include "scheduler/state/nodes/disk_fault.h"
#include "snapshot_api.pb-c.h"

enum { FAILOVER_SCHEDULERS_MIN = 3 };

/* What only the leader knows. */
struct standby_facts {
    struct err copy; /* from the standby node. -ENODATA: its files are gone; -EUCLEAN: changed */
    bool age_known;
    int64_t age_ms;    /* of the ready copy; an upper bound */
    int64_t silent_ms; /* of the primary: agents_silent_ms() */
    int64_t
        ended_ms; /* from the copy until a task with a longer lease, or none, had ended; may be negative */
    struct err images; /* code 0: the standby node has them */
    struct disk_fault primary_disk, standby_disk;
    int64_t primary_fault_ms; /* how long the first has lasted */
    bool use_copy;            /* the user has asked for a promotion, even if the primary is up */
};

/* The silence after which no container on the primary can write. -1: no lease guarantees that. */
int64_t failover_fence_timeout_ms(const struct standby *b, struct err *why);
/* The time from the copy until the primary's lease ends, unless it is renewed, or until its last writer ended. */
uint64_t failover_loss_ms(const struct standby_facts *facts, int64_t fence_ms);
/* Checks the conditions that an automatic failover has beyond those of a manual one. */
must_use int failover_check_automatic(const struct standby *b, const struct standby_facts *facts,
                                      struct err *why);

/* Whether the primary is up, but its disk allows neither copies nor a failover without loss. */
bool failover_disk_has_failed(const struct standby *b, const struct standby_facts *facts);
/* Whether the primary must be marked down and lose its lease, because a failover is waiting, or would be, for a stop that the
 * node cannot confirm. NOW_MS is the state's wall clock. */
bool failover_needs_fence(const struct standby *b, const struct standby_facts *facts,
                          int64_t now_ms);

/* Plans in A the failover that is possible now, and describes it in RET_PLAN, except for its `standby`. A plan with
 * `needs_force` or `wait_ms` is not fenced: its swap is marked as forced, and only the user may decide to begin it. */
must_use int failover_plan(struct arena *a, const struct standby *b,
                           const struct standby_facts *facts, Orlop__FailoverPlan *ret_plan,
                           Orlop__SwapBeginRequest *ret, struct err *why);
/* Plans the failover that a drain or `max_loss` calls for. Returns 1, 0 if none is due, or why it is blocked. */
must_use int failover_plan_if_due(struct arena *a, const struct standby *b,
                                  const struct standby_facts *facts, Orlop__SwapBeginRequest *ret,
                                  struct err *why);

#endif
