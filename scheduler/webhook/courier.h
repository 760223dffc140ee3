// SPDX-License-Identifier: Apache-2.0
/* scheduler/webhook/courier.h - the events that are on their way to one webhook.
 *
 * Role     one at a time, in their order: one that fails is tried again (letter.h), and the others wait behind it.
 * Thread   [loop].
 * Limits   COURIER_QUEUE_MAX wait; one more pushes out the oldest that is not being tried, tenants' first. A sender has a
 *          copy of the machine's mounts, which keeps disks busy: so it goes when it is idle, and after COURIER_SENDER_MS in any case.
 */
#ifndef ORLOP_SCHEDULER_WEBHOOK_COURIER_H
#define ORLOP_SCHEDULER_WEBHOOK_COURIER_H

#include "letter.h"
#include "scheduler/core/sched.h"

enum { COURIER_QUEUE_MAX = 1000, COURIER_IDLE_MS = 1000, COURIER_SENDER_MS = 10000 };

struct courier;

/* NULL: no memory. TO is copied. */
struct courier *courier_new(uv_loop_t *loop, const Orlop__StoredWebhook *to);
/* What waits is lost. */
void courier_close(struct courier *c);

const Orlop__StoredWebhook *courier_webhook(const struct courier *c);
/* TAKES L; NULL: there was no memory for it, and it counts as dropped. */
void courier_add(struct courier *c, struct letter *l);
/* Its numbers and last result, which is borrowed. */
void courier_tell(const struct courier *c, Orlop__WebhookInfo *ret);

#endif
