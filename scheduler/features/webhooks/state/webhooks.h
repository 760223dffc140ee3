// SPDX-License-Identifier: Apache-2.0
/* The table of webhooks. Administrators add and remove them, but cannot edit them. The journal has the progress of
 * their deliveries (../subscription.h). Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_STATE_WEBHOOKS_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_STATE_WEBHOOKS_H

#include "proto/ipc/webhook_protocol.h"
#include "scheduler/state/state.h"

enum {
    WEBHOOKS_MAX = 16,
    WEBHOOK_KINDS_MAX = 64,
    WEBHOOK_SECRET_MIN = 24, /* per the Standard Webhooks specification */
    WEBHOOK_SECRET_MAX = 64,
};

/* Admission check. Strips unknown fields from R. */
must_use int webhooks_admit(const struct state *s, const Orlop__WebhookAddRequest *r,
                            struct err *why);
/* Client writes. Return 0, -ENOMEM (fatal), or a rejection with a message in WHY. */
must_use int apply__webhook_add(struct state *s, const Orlop__WebhookAddRequest *r,
                                struct err *why);
must_use int apply__webhook_remove(struct state *s, const Orlop__WebhookRemoveRequest *r,
                                   struct err *why);

const Orlop__StoredWebhook *webhooks_find(const struct state *s, const char *name);
/* PATTERN is an event kind, or a prefix followed by "*". */
bool webhooks_kind_matches(const char *pattern, const char *kind);
bool webhooks_wants_kind(const Orlop__StoredWebhook *m, const char *kind);
/* APP: a full name, as events have it. */
bool webhooks_wants(const Orlop__StoredWebhook *m, const char *kind, const char *app);

must_use int webhooks_save_to_snapshot(struct arena *a, const struct state *s,
                                       Orlop__Snapshot *out);
must_use int webhooks_check_and_insert(struct state *s, const Orlop__StoredWebhook *m,
                                       struct err *why);
void webhooks_fini(struct state *s);

#endif
