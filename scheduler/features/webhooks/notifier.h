// SPDX-License-Identifier: Apache-2.0
/* Dispatches events to the queues of matching webhooks, on the leader. Queues are in memory: a new leader starts at
 * its own `scheduler.leader` event, so undelivered events are lost and none is sent by two leaders. Loop thread
 * only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H

#include "scheduler/core/sched.h"

struct couriers {
    struct sched *sched;
    struct sched_waiter waiter;
    struct map all;       /* name -> struct courier */
    uint64_t started_idx; /* identifies the current leadership */
    uint64_t next;        /* number of the next event */
    uint64_t chance;      /* random part of message IDs, per leadership */
};

void couriers_start(struct couriers *c, struct sched *s);
void couriers_close(struct couriers *c);

/* Like courier_tell; does nothing if NAME has no queue or C is NULL. */
void couriers_tell(const struct couriers *c, const char *name, Orlop__WebhookInfo *ret);

#endif
