// SPDX-License-Identifier: Apache-2.0
/* scheduler/webhook/sender.h - an `orlop-fetch webhook` at work, as the scheduler sees it (proto/webhook_protocol.h).
 *
 * Role     the scheduler itself never speaks with a receiver, and never waits for this process.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_WEBHOOK_SENDER_H
#define ORLOP_SCHEDULER_WEBHOOK_SENDER_H

#include <uv.h>

#include "proto/webhook_protocol.h"

struct sender;

/* R NULL: the process has ended, or says nonsense. */
typedef void (*sender_heard)(void *ctx, const struct webhook_result *r);

must_use int sender_start(uv_loop_t *loop, sender_heard heard, void *ctx, struct sender **ret,
                          struct err *err);
/* One at a time. */
must_use int sender_post(struct sender *s, const struct webhook_post *post, struct err *err);
/* Nothing is heard any more; it is freed when the process has gone. NULL allowed. */
void sender_end(struct sender *s);

#endif
