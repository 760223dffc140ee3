// SPDX-License-Identifier: Apache-2.0
/* Carries out the steps of lifecycle.h on the leader, and wakes the requests that wait for them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_DRIVER_H

#include "driver_data.h"
#include "scheduler/fanout/operation.h"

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

#endif
