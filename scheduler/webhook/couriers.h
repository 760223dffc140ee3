// SPDX-License-Identifier: Apache-2.0
/* scheduler/webhook/couriers.h - while this scheduler leads: a courier for each webhook, and each event to those that want it.
 *
 * Role     queues are in memory alone. A new leader begins with its own `scheduler.leader`: what the last one had not
 *          delivered is lost, and nothing is sent by two of them.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_WEBHOOK_COURIERS_H
#define ORLOP_SCHEDULER_WEBHOOK_COURIERS_H

#include "scheduler/core/sched.h"

struct couriers {
    struct sched *sched;
    struct sched_waiter waiter;
    struct map all;       /* name -> struct courier */
    uint64_t started_idx; /* of the leadership that they are of */
    uint64_t next;        /* the number of an event */
    uint64_t chance;      /* in the ids: no other leader has had it */
};

void couriers_start(struct couriers *c, struct sched *s);
void couriers_close(struct couriers *c);

/* As courier_tell; nothing of one that has no courier. C NULL allowed. */
void couriers_tell(const struct couriers *c, const char *name, Orlop__WebhookInfo *ret);

#endif
