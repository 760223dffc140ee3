// SPDX-License-Identifier: Apache-2.0
/* A webhook's position among the events, which the next leader resumes from. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PROGRESS_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_PROGRESS_H

#include "payload.h"
#include "problems.pb-c.h"

/* Moves P behind E. */
static inline void progress_advance(Orlop__WebhookProgress *p, const Orlop__Event *e) {
    if (!e->idx) p->next_unix_ms = e->time_unix_ms + 1;
    if (e->idx >= p->next_idx && e->idx) p->next_idx = e->idx + 1;
}

/* Moves P back to the oldest of the QUEUED payloads. Later ones that have overtaken it are then sent twice. */
static inline void progress_rewind(Orlop__WebhookProgress *p, const struct list *queued) {
    list_each_entry (const struct webhook_payload, l, queued, link) {
        if (!l->idx && !l->time_ms) continue;
        p->waiting++;
        if (l->idx && l->idx < p->next_idx) p->next_idx = l->idx;
        if (!l->idx && l->time_ms < p->next_unix_ms) p->next_unix_ms = l->time_ms;
    }
}

static inline bool progress_is_before(const Orlop__WebhookProgress *p, const Orlop__Event *e) {
    return e->idx ? e->idx >= p->next_idx : e->time_unix_ms >= p->next_unix_ms;
}

#endif
