// SPDX-License-Identifier: Apache-2.0
#include "compat.h"

#include <errno.h>

#include "changes.h"
#include "data/data_inventory.h"
#include "network/net.h"
#include "place_policy.h"
#include "policy.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/setting_versions.h"
#include "release/legacy.h"
#include "scheduler/state/nodes/node_support.h"

/* Version 2 reads fields that older schedulers left out of their snapshots, so the entry sets them everywhere. */
static void reset_status_fields_for_v2(struct state *s, const Orlop__EntryRules *e) {
    void *value;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) {
        struct task *t = value;
        if (t->status.n_silent_ports) state__touch_service(s, t->service);
        t->status.n_silent_ports = 0;
        task__set_anonymous(t, false);
    }
    for (size_t i = 0; i < e->n_anonymous; i++) {
        struct task *t = state_task(s, e->anonymous[i]);
        if (t) task__set_anonymous(t, true);
    }
}

int compat_upgrade(struct state *s, const Orlop__EntryRules *e, struct err *why) {
    if (e->rules > RULES_NEWEST)
        return err_say(why, -ENOTSUP, "the state version is newer than this scheduler supports");
    if (s->rules < RULES_ADDRESSES_COUNT && e->rules >= RULES_ADDRESSES_COUNT)
        net_clear_former_owners(s);
    if (s->rules < RULES_SERVING_STAYS && e->rules >= RULES_SERVING_STAYS)
        reset_status_fields_for_v2(s, e);
    if (s->rules < RULES_TASK_DATA && e->rules >= RULES_TASK_DATA)
        data__init_on_version_upgrade(s, e);
    if (legacy_upgrade(s, e->rules) < 0) return -ENOMEM;
    if (e->rules > s->rules) s->rules = e->rules;
    derived_invalidate(s); /* the version defines which nodes are managers */
    return 0;
}

int compat_admit_app(const struct state *s, const Orlop__App *a, struct err *why) {
    const enum gated_setting newest = gated_newest_setting_in_app(a);
    if (newest != GATED__COUNT && gated_check_schedulers(newest, s->rules, why) < 0)
        return -ENOTSUP;
    return place_policy_admits(s, a, why);
}

/* An older scheduler would drop these limits. `tenant update` sends back the defaults, which count as unset. */
static int admit_tenant_rate_limits(const struct state *s, Orlop__Tenant *t, struct err *why) {
    if (t->requests == DEFAULT_TENANT_REQUESTS) t->requests = 0;
    if (t->connections == DEFAULT_TENANT_CONNECTIONS) t->connections = 0;
    if (!t->disk_bytes && !t->requests && !t->connections && !t->link_bytes && !t->device_bytes)
        return 0;
    return gated_check_schedulers(GATED_TENANT_RATES, s->rules, why);
}

/* An older agent would start the tenant's containers on all of its processors. */
static int admit_cpuset(const struct state *s, const Orlop__Tenant *t, struct err *why) {
    if (!*t->cpuset) return 0;
    if (gated_check_schedulers(GATED_TENANT_CPUSET, s->rules, why) < 0) return -ENOTSUP;
    const Orlop__Tenant *old = state_tenant(s, t->name);
    if (old && str_eq(old->cpuset, t->cpuset)) return 0;
    return node_support_check_all(s, GATED_TENANT_CPUSET, why);
}

int compat_admit_tenant(const struct state *s, const Orlop__TenantSetRequest *r, struct err *why) {
    if (!r->wanted) return 0;
    if (r->wanted->n_hosts && gated_check_schedulers(GATED_ROUTES, s->rules, why) < 0)
        return -ENOTSUP;
    int e = admit_cpuset(s, r->wanted, why);
    if (e < 0) return e;
    return s->rules < RULES_SHARES ? admit_tenant_rate_limits(s, r->wanted, why) : 0;
}
