// SPDX-License-Identifier: Apache-2.0
/* Keeps a subscription for each webhook while this scheduler leads, and passes the events to them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_NOTIFIER_H

#include "scheduler/core/sched.h"

struct notifier {
    struct sched *sched;
    struct sched_waiter waiter;
    struct map all;       /* name -> struct subscription */
    uint64_t started_idx; /* identifies the current leadership */
    uint64_t next;        /* number of the next event */
};

void notifier_start(struct notifier *c, struct sched *s);
void notifier_tick(struct notifier *c); /* once a second */
void notifier_close(struct notifier *c);

/* Like delivery_stats; does nothing if NAME has no queue. */
void notifier_stats(const struct notifier *c, const char *name, Orlop__WebhookInfo *ret);

#endif
