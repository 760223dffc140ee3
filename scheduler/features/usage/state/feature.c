// SPDX-License-Identifier: Apache-2.0
/* Applies UsageChange, and stores the accounts and the nodes' cursors. */
#include "account.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

/* M may point into the row that it replaces. */
static int store_row(struct map *table, const char *key, const ProtobufCMessage *m) {
    void *row, *old = map_get(table, key);
    int r = row_new(m, USAGE_ACCOUNT_BYTES, "a usage record", &row, NULL);
    if (r < 0) return r;
    r = map_set(table, key, row);
    row_free(r < 0 ? row : old);
    return r;
}

static int store_account(struct state *s, const Orlop__UsageAccount *m) {
    char key[USAGE_KEY_MAX];
    return store_row(&s->usage_accounts,
                     usage_account_key(m->tenant, m->tenant_created_unix_ms, key), &m->base);
}

/* RESERVED and USED may be NULL. */
static int update_account(struct state *s, const Orlop__UsageAccount *m,
                          Orlop__UsageReservation *reserved, const Orlop__UsageAmount *used) {
    SCOPED_ARENA(a, USAGE_ACCOUNT_BYTES);
    Orlop__UsageAccount *next = usage_account_advance(&a, m, s->now_ms, used);
    if (!next) return -ENOMEM;
    if (reserved) next->reserved = reserved;
    return store_account(s, next);
}

static Orlop__UsageAccount *newest_account(const struct state *s, const char *tenant) {
    Orlop__UsageAccount *m, *newest = NULL;
    for (size_t i = 0; (m = map_next_value(&s->usage_accounts, &i));)
        if (str_eq(m->tenant, tenant) &&
            (!newest || m->tenant_created_unix_ms > newest->tenant_created_unix_ms))
            newest = m;
    return newest;
}

/* A node's last report about a tenant can follow the tenant's removal. */
static int update_tenant_account(struct state *s, const char *tenant,
                                 Orlop__UsageReservation *reserved,
                                 const Orlop__UsageAmount *used) {
    char key[USAGE_KEY_MAX];
    Orlop__UsageAccount first = ORLOP__USAGE_ACCOUNT__INIT;
    const Orlop__Tenant *t = state_tenant(s, tenant);
    const Orlop__UsageAccount *m =
        t      ? map_get(&s->usage_accounts, usage_account_key(tenant, t->created_unix_ms, key))
        : used ? newest_account(s, tenant)
               : NULL;
    if (m || !t) return m ? update_account(s, m, reserved, used) : 0;
    first.tenant = t->name;
    first.tenant_created_unix_ms = t->created_unix_ms;
    return update_account(s, &first, reserved, used);
}

static void remove_cursors_of_removed_nodes(struct state *s) {
    map_each (Orlop__UsageCursor, c, &s->usage_cursors) {
        if (state_node(s, c->node)) continue;
        map_del(&s->usage_cursors, c->node);
        row_free(c);
    }
}

static int apply_node_usage_report(struct state *s, const Orlop__UsageChange *c, struct err *why) {
    const Orlop__UsageCursor *has = map_get(&s->usage_cursors, c->cursor->node);
    Orlop__UsageCursor next = *c->cursor;
    if ((has ? has->report : 0) != c->cursor->report)
        return err_say(why, -ESTALE, "the node's usage report was already counted");
    if (!has) remove_cursors_of_removed_nodes(s);
    next.report = c->report->id;
    int r = store_row(&s->usage_cursors, next.node, &next.base);
    for (size_t i = 0; !r && i < c->report->n_tenants; i++)
        r = update_tenant_account(s, c->report->tenants[i]->name, NULL, c->report->tenants[i]);
    return r;
}

static int apply_usage(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_USAGE) return ENTRY_NOT_HANDLED;
    const Orlop__UsageChange *c = e->usage;
    int r = c->cursor && c->report ? apply_node_usage_report(s, c, why) : 0;
    for (size_t i = 0; !r && i < c->n_reservations; i++)
        r = update_tenant_account(s, c->reservations[i]->tenant, c->reservations[i], NULL);
    return r;
}

/* --- Raft snapshots --- */

static int save_usage(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!map_len(&s->usage_accounts) && !map_len(&s->usage_cursors)) return 0;
    Orlop__UsageState *m = out->usage = pb_new(a, usage_state);
    if (!m) return -ENOMEM;
    m->accounts = rows_list(a, &s->usage_accounts, &m->n_accounts);
    m->cursors = rows_list(a, &s->usage_cursors, &m->n_cursors);
    return m->accounts && m->cursors ? 0 : -ENOMEM;
}

static int load_usage(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    const Orlop__UsageState *m = snapshot->usage;
    int r = 0;
    for (size_t i = 0; !r && m && i < m->n_accounts; i++) r = store_account(s, m->accounts[i]);
    for (size_t i = 0; !r && m && i < m->n_cursors; i++)
        r = store_row(&s->usage_cursors, m->cursors[i]->node, &m->cursors[i]->base);
    return state_load_result(r, "a usage record", why);
}

static void free_usage(struct state *s) {
    rows_fini(&s->usage_accounts, row_free);
    rows_fini(&s->usage_cursors, row_free);
}

/* --- hooks --- */

static void remove_expired_accounts(struct state *s) {
    char key[USAGE_KEY_MAX];
    map_each (Orlop__UsageAccount, m, &s->usage_accounts) {
        if (state_tenant(s, m->tenant) ||
            s->now_ms - m->counted_unix_ms <= (int64_t) USAGE_DAYS_KEPT * USAGE_DAY_MS)
            continue;
        map_del(&s->usage_accounts, usage_account_key(m->tenant, m->tenant_created_unix_ms, key));
        row_free(m);
    }
}

static void close_account(struct state *s, const char *tenant) {
    Orlop__UsageReservation none = ORLOP__USAGE_RESERVATION__INIT;
    const Orlop__UsageAccount *m = newest_account(s, tenant);
    ensure(!m || update_account(s, m, &none, NULL) == 0); /* out of memory is fatal in apply */
    remove_expired_accounts(s);
}

const struct state_feature usage_state = {
    .apply = apply_usage,
    .save = save_usage,
    .load = load_usage,
    .fini = free_usage,
    .tenant_removed = close_account,
};
