// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/webhooks.h - the addresses that are told of events.
 *
 * Role     made and removed by administrators, never changed. What is on its way to them is no part of the state
 *          (scheduler/webhook).
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_WEBHOOKS_H
#define ORLOP_SCHEDULER_STATE_WEBHOOKS_H

#include "proto/webhook_protocol.h"
#include "state.h"

enum {
    WEBHOOKS_MAX = 16,
    WEBHOOK_KINDS_MAX = 64,
    WEBHOOK_SECRET_MIN = 24, /* as Standard Webhooks has them */
    WEBHOOK_SECRET_MAX = 64,
};

struct webhook {
    struct arena arena;
    Orlop__StoredWebhook *m;
};

/* Before the log has it. Leaves out of R what this version does not know. */
must_use int webhooks_admit(const struct state *s, const Orlop__WebhookAddRequest *r,
                            struct err *why);
/* Clients' writes: 0, -ENOMEM (fatal), or refused with a sentence. */
must_use int apply__webhook_add(struct state *s, const Orlop__WebhookAddRequest *r,
                                struct err *why);
must_use int apply__webhook_remove(struct state *s, const Orlop__WebhookRemoveRequest *r,
                                   struct err *why);

const Orlop__StoredWebhook *webhooks_find(const struct state *s, const char *name);
/* PATTERN is a kind, or the beginning of one and a "*". */
bool webhooks_kind_matches(const char *pattern, const char *kind);
/* APP: a full name, as events have it. */
bool webhooks_wants(const Orlop__StoredWebhook *m, const char *kind, const char *app);

must_use int webhooks_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int webhooks_restore(struct state *s, const Orlop__StoredWebhook *m, struct err *why);
void webhooks_fini(struct state *s);

#endif
