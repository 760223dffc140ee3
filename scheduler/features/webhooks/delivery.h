// SPDX-License-Identifier: Apache-2.0
/* One webhook's delivery queue. Events are sent in order, and a retry (payload.h) blocks later ones. Above
 * COURIER_QUEUE_MAX the oldest waiting event is dropped, tenants' first. The sender process keeps the host's mounts
 * busy, so it exits when idle, or after COURIER_SENDER_MS. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DELIVERY_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_DELIVERY_H

#include "payload.h"
#include "scheduler/core/sched.h"

enum { COURIER_QUEUE_MAX = 1000, COURIER_IDLE_MS = 1000, COURIER_SENDER_MS = 10000 };

struct courier;

/* NULL: out of memory. TO is copied. */
struct courier *courier_new(uv_loop_t *loop, const Orlop__StoredWebhook *to);
/* Discards queued events. */
void courier_close(struct courier *c);

const Orlop__StoredWebhook *courier_webhook(const struct courier *c);
/* Takes ownership of L. NULL, from a failed allocation, counts as a dropped event. */
void courier_add(struct courier *c, struct letter *l);
/* Fills in the counters and the last result, which is borrowed. */
void courier_tell(const struct courier *c, Orlop__WebhookInfo *ret);

#endif
