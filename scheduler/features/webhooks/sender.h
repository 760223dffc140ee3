// SPDX-License-Identifier: Apache-2.0
/* Runs the `orlop-fetch webhook` helper (proto/ipc/webhook_protocol.h). The scheduler never contacts a receiver itself,
 * and never blocks on the helper. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_SENDER_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_SENDER_H

#include <uv.h>

#include "proto/ipc/webhook_protocol.h"

struct sender;

/* R is NULL if the process exited or sent a malformed result. */
typedef void (*sender_result_cb)(void *ctx, const struct webhook_result *r);

must_use int sender_start(uv_loop_t *loop, sender_result_cb heard, void *ctx, struct sender **ret,
                          struct err *err);
/* One at a time. */
must_use int sender_post(struct sender *s, const struct webhook_post *post, struct err *err);
/* The same as the first post of S, for a receiver that only the PEM certificates CA may verify. */
must_use int sender_post_with_ca(struct sender *s, const struct webhook_post *post, const char *ca,
                                 struct err *err);
/* Stops callbacks, and frees S once the process has exited. NULL allowed. */
void sender_end(struct sender *s);

#endif
