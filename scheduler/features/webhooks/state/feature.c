// SPDX-License-Identifier: Apache-2.0
/* Registers webhooks with the state machine. */
#include "scheduler/state/state_feature.h"
#include "webhooks.h"

static int apply_webhooks_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                                struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_WEBHOOK_ADD)
        return apply__webhook_add(s, e->webhook_add, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_WEBHOOK_REMOVE)
        return apply__webhook_remove(s, e->webhook_remove, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_webhooks_write(const struct state *s, Orlop__Entry__WhatCase what,
                                const void *request, struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_WEBHOOK_ADD) return webhooks_admit(s, request, why);
    return 0;
}

static int load_webhooks(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_webhooks; i++)
        r = webhooks_check_and_insert(s, m->webhooks[i], why);
    return state_load_result(r, "a webhook", why);
}

const struct state_feature webhooks_state = {
    .apply = apply_webhooks_entry,
    .admit = admit_webhooks_write,
    .save = webhooks_save_to_snapshot,
    .load = load_webhooks,
    .fini = webhooks_fini,
};
