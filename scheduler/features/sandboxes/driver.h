// SPDX-License-Identifier: Apache-2.0
/* Carries out the steps of lifecycle.h on the leader, and wakes the requests that wait for them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H

#include "archives.h"
#include "build_logs.h"
#include "copies.h"
#include "lifecycle.h"
#include "proto/base/ratelimit.h"
#include "scheduler/fanout/operation.h"

enum { SANDBOX_ACK_POLL_MS = 5, SANDBOX_PLAN_BYTES = 64 << 20 };

struct sandbox_driver {
    struct sched *sched;
    struct sched_waiter waiter;
    struct timer timer;
    int64_t poll_due_ms;
    uint64_t seen_idx;
    bool proposing;
    struct map proposed; /* the changes since the last tick; limits retries */
    struct map settling; /* the IDs of sandboxes that may be paused, but still have an app */
    bool sweep_is_due;   /* of the rows that rest, once a tick */
    size_t sandboxes_at, templates_at;
    struct list waiting; /* struct sandbox_wait */

    struct map captures; /* captures.c, by the snapshot's name */
    struct map jobs;     /* jobs.c, by the app of the run */
    struct archives archives;
    struct build_logs logs;
    struct sandbox_copies copies;
    struct ratelimit searches; /* in ns; for open.c */
};

struct sandbox_wait {
    struct list link;
    struct operation *op;
};

struct sandbox_driver *sandbox_driver_of(const struct sched *s);
void sandbox_driver_start(struct sched *s);
void sandbox_driver_stop(struct sched *s);
void sandbox_driver_fini(struct sched *s);
void sandbox_driver_tick(struct sched *s, bool may_plan);

/* An action of W->op: continues with NEXT when the state has changed, or within a second. The operation's `finish` must
 * unlink W. */
must_use int sandbox_driver_await(struct sandbox_wait *w, op_step *next);
/* True at most once a second for a change of one version of a row. */
bool sandbox_driver_claim_proposal(struct sched *s, const Orlop__SandboxChange *c);
/* Looks for steps again after at most MS, even if the state does not change. */
void sandbox_driver_poll_after(struct sandbox_driver *d, int64_t ms);
/* Whether the node of T has applied the last change of M. */
bool sandbox_node_has_acked(const struct sched *s, const Orlop__Sandbox *m, const struct task *t);

#endif
