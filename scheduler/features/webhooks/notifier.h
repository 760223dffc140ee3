// SPDX-License-Identifier: Apache-2.0
/* Dispatches events to the queues of matching webhooks, on the leader. Queues are in memory: a new leader starts at
 * its own `scheduler.leader` event, so undelivered events are lost and none is sent by two leaders. Loop thread
 * only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H

#include "digest.h"
#include "scheduler/core/sched.h"

struct notifier {
    struct sched *sched;
    struct sched_waiter waiter;
    struct map all;       /* name -> struct delivery_queue */
    uint64_t started_idx; /* identifies the current leadership */
    uint64_t next;        /* number of the next event */
    uint64_t chance;      /* random part of message IDs, per leadership */
    uint64_t n_digests;   /* for their message IDs */
    struct digests digests;
    struct map announced; /* for the keys of open problems, whether a silence has withheld them */
};

void notifier_start(struct notifier *c, struct sched *s);
void notifier_close(struct notifier *c);

/* Like delivery_stats; does nothing if NAME has no queue. */
void notifier_stats(const struct notifier *c, const char *name, Orlop__WebhookInfo *ret);

#endif
