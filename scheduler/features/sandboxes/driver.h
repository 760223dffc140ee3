// SPDX-License-Identifier: Apache-2.0
/* Carries out the steps of lifecycle.h on the leader, and wakes the requests that wait for them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H

#include "lifecycle.h"
#include "proto/base/ratelimit.h"
#include "scheduler/fanout/operation.h"

enum { SANDBOX_ACK_POLL_MS = 5, SANDBOX_PLAN_BYTES = 64 << 20 };

struct sandbox_driver {
    struct sched *sched;
    struct sched_waiter waiter;
    struct timer timer;
    uint64_t seen_idx;
    bool proposing;
    struct map
        proposed; /* ID -> the row's `mod` as a pointer, until the next tick; limits retries */
    struct map captures;       /* snapshot name -> struct capture */
    struct ratelimit searches; /* in ns; for open.c */
    struct list waiting;       /* struct sandbox_wait */
};

struct sandbox_wait {
    struct list link;
    struct operation *op;
};

void sandbox_driver_start(struct sched *s);
void sandbox_driver_stop(struct sched *s);
void sandbox_driver_fini(struct sched *s);
void sandbox_driver_tick(struct sched *s, bool may_plan);

/* An action of W->op: continues with NEXT when the state has changed, or within a second. The operation's `finish` must
 * unlink W. */
must_use int sandbox_driver_await(struct sandbox_wait *w, op_step *next);
/* True at most once a second for each version MOD of the row ID. */
bool sandbox_driver_claim_proposal(struct sched *s, const char *id, uint64_t mod);
uint32_t sandbox_driver_count_drain_copies(const struct sched *s,
                                           const struct node *n); /* as feature.drain_copies */
/* Whether the node of T has applied the last change of M. */
bool sandbox_node_has_acked(const struct sched *s, const Orlop__Sandbox *m, const struct task *t);

#endif
