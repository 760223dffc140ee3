// SPDX-License-Identifier: Apache-2.0
/* Registers tenants with the state machine. */
#include <errno.h>

#include "proto/validate/check_service.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/state_feature.h"
#include "tenants.h"
#include "untrusted.h"
#include "userns.h"

static int apply_tenants_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                               struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_TENANT_SET) {
        STATE_FEATURES_NOTIFY(tenant_changing, s);
        return apply__tenant_set(s, e->tenant_set, why);
    }
    if (e->what_case == ORLOP__ENTRY__WHAT_TENANT_REMOVE)
        return apply__tenant_remove(s, e->tenant_remove, why);
    return ENTRY_NOT_HANDLED;
}

static int check_default_limits(const Orlop__Tenant *t, struct err *why) {
    Orlop__Resources limits = ORLOP__RESOURCES__INIT;
    limits.cpu_limit_millis = t->default_cpu_millis;
    limits.memory_limit_bytes = t->default_memory_bytes;
    int r = check__resources(&limits, why);
    return r < 0 ? err_wrap(why, r, "invalid default limit") : 0;
}

static int admit_tenants_write(const struct state *s, Orlop__Entry__WhatCase what,
                               const void *request, struct err *why) {
    const Orlop__TenantSetRequest *set = request;
    if (what != ORLOP__ENTRY__WHAT_TENANT_SET || !set->wanted) return 0;
    if (set->access) return 0;
    int r = check_default_limits(set->wanted, why);
    if (!r) r = untrusted_admit_tenant(s, set->wanted, why);
    return r ? r : tenant_userns_admit(s, set, why);
}

static int load_tenants(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = 0;
    for (size_t i = 0; !r && i < m->n_tenants; i++)
        r = tenants_validate_and_store(s, m->tenants[i], why);
    return state_load_result(r, "a tenant", why);
}

static int clamp_tenant_timestamps(struct state *s) {
    tenants_clamp_times(s);
    return 0;
}

static int drop_replaced_tenants(struct state *s, struct replaced_state *old) {
    return tenants_after_restore(s, &old->tenants, old->users_kept);
}

const struct state_feature tenants_state = {
    .apply = apply_tenants_entry,
    .admit = admit_tenants_write,
    .save = tenants_save_state,
    .load_before_apps = load_tenants,
    .fini = tenants_fini,
    .clamp_times = clamp_tenant_timestamps,
    .backup_restored = drop_replaced_tenants,
};
