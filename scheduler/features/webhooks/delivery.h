// SPDX-License-Identifier: Apache-2.0
/* One webhook's delivery queue. Events are sent in order, and a retry (payload.h) blocks later ones, except that
 * those of critical problems overtake all others. Above DELIVERY_QUEUE_MAX the oldest waiting event is dropped, tenants' first. The sender process keeps the host's mounts
 * busy, so it exits when idle, or after DELIVERY_SENDER_MS. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DELIVERY_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DELIVERY_H

#include "payload.h"
#include "scheduler/core/sched.h"

enum { DELIVERY_QUEUE_MAX = 1000, DELIVERY_IDLE_MS = 1000, DELIVERY_SENDER_MS = 10000 };

struct delivery_queue;

/* NULL: out of memory. TO is copied. */
struct delivery_queue *delivery_new(uv_loop_t *loop, const Orlop__StoredWebhook *to);
/* Discards queued events. */
void delivery_close(struct delivery_queue *c);

const Orlop__StoredWebhook *delivery_webhook(const struct delivery_queue *c);
/* Takes ownership of L. NULL, from a failed allocation, counts as a dropped event. */
void delivery_add(struct delivery_queue *c, struct webhook_payload *l);
/* The queued payloads, as a list of struct webhook_payload. */
const struct list *delivery_queued(const struct delivery_queue *c);
/* Fills in the counters and the last result, which is borrowed. */
void delivery_stats(const struct delivery_queue *c, Orlop__WebhookInfo *ret);

#endif
