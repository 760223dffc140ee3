// SPDX-License-Identifier: Apache-2.0
/* What the driver (driver.h) keeps in the leader's memory, and shares with its parts. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_DATA_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_DATA_H

#include "archives.h"
#include "build_logs.h"
#include "copies.h"
#include "lifecycle.h"
#include "proto/base/ratelimit.h"
#include "scheduler/core/sched.h"

enum { SANDBOX_ACK_POLL_MS = 5, SANDBOX_PLAN_BYTES = 64 << 20 };

struct sandbox_driver {
    struct sched *sched;
    struct sched_waiter waiter;
    struct timer timer;
    void (*poll)(void *driver); /* of TIMER */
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

/* Looks for steps again after at most MS, even if the state does not change. */
void sandbox_driver_poll_after(struct sandbox_driver *d, int64_t ms);
/* Whether the node of T has applied the last change of M. */
bool sandbox_node_has_acked(const struct sched *s, const Orlop__Sandbox *m, const struct task *t);

#endif
