// SPDX-License-Identifier: Apache-2.0
/* What the leader sends to one webhook. A JSON receiver gets each matching event. A chat gets deployments as digests,
 * problems as incidents, and nothing about previews.
 *
 * Queues are in memory. The journal has a WebhookProgress for the webhook, and a ChatIncident for each
 * incident, from which a new leader rebuilds them. Delivery is therefore at least once.
 * Leader and loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_SUBSCRIPTION_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_SUBSCRIPTION_H

#include "scheduler/core/sched.h"

struct subscription;

/* Queues what earlier leaders have left undelivered among the events numbered below NEXT_EVENT. TO is copied. */
struct subscription *subscription_open(struct sched *s, const Orlop__StoredWebhook *to,
                                       uint64_t next_event);
void subscription_close(struct subscription *x);
/* False once the webhook has been removed, even if another now has its name. */
bool subscription_is_current(const struct subscription *x);

void subscription_add_event(struct subscription *x, const Orlop__Event *e);
/* Reports that N events of unknown kinds were lost, whatever the webhook's filters. */
void subscription_add_gap(struct subscription *x, uint64_t n);
/* After each batch of events. */
void subscription_flush(struct subscription *x);
/* Once a second: announces incidents, and stages the progress in the journal. */
void subscription_tick(struct subscription *x);
void subscription_stats(const struct subscription *x, Orlop__WebhookInfo *ret);

/* Deletes the journal records of removed webhooks. */
void subscriptions_delete_stale_records(struct sched *s);

#endif
