// SPDX-License-Identifier: Apache-2.0
#include "compat.h"

#include <errno.h>

#include "accepted.h"
#include "changes.h"
#include "data_inventory.h"
#include "net.h"
#include "place_policy.h"
#include "policy.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/shared_ns.h"

/* Version 2 reads fields that older schedulers left out of their snapshots, so the entry sets them everywhere. */
static void agree_on_statuses(struct state *s, const Orlop__EntryRules *e) {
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
    if (s->rules < RULES_SERVING_STAYS && e->rules >= RULES_SERVING_STAYS) agree_on_statuses(s, e);
    if (s->rules < RULES_TASK_DATA && e->rules >= RULES_TASK_DATA) data__upgrade(s, e);
    if (s->rules < RULES_ACCEPTED && e->rules >= RULES_ACCEPTED) accepted__upgrade(s);
    if (e->rules > s->rules) s->rules = e->rules;
    derived_invalidate(s); /* the version defines which nodes are managers */
    return 0;
}

int compat_admit_app(const struct state *s, const Orlop__App *a, struct err *why) {
    for (size_t i = 0; s->rules < RULES_VOLUME_TEMPLATES && i < a->n_volumes; i++)
        if (strstr(a->volumes[i]->key, "{{") || strstr(a->volumes[i]->name, "{{"))
            return err_say(why, -ENOTSUP,
                           "not every scheduler supports placeholders in volume names yet: upgrade "
                           "them all first");
    for (size_t i = 0; s->rules < RULES_JOINS_ANY && i < a->n_services; i++)
        if (shared_ns_any_container(a->services[i]))
            return err_say(why, -ENOTSUP,
                           "sharing namespaces between apps requires all nodes to run this "
                           "release: upgrade them first");
    for (size_t i = 0; s->rules < RULES_SUSPEND && i < a->n_services; i++)
        if (a->services[i]->suspend_after_ms)
            return err_say(
                why, -ENOTSUP,
                "not every scheduler supports `suspend_after` yet: upgrade them all first");
    for (size_t i = 0; s->rules < RULES_SANDBOXES && i < a->n_services; i++)
        if (*a->services[i]->kernel)
            return err_say(why, -ENOTSUP,
                           "not every scheduler supports `kernel` yet: upgrade them all first");
    for (size_t i = 0; s->rules < RULES_EGRESS && i < a->n_services; i++)
        if (*a->services[i]->egress)
            return err_say(
                why, -ENOTSUP,
                "not every scheduler supports egress policies yet: upgrade them all first");
    return place_policy_admits(s, a, why);
}

/* An older scheduler would drop these limits. `tenant update` sends back the defaults, which count as unset. */
static int admit_shares(Orlop__Tenant *t, struct err *why) {
    if (t->requests == DEFAULT_TENANT_REQUESTS) t->requests = 0;
    if (t->connections == DEFAULT_TENANT_CONNECTIONS) t->connections = 0;
    if (!t->disk_bytes && !t->requests && !t->connections && !t->link_bytes && !t->device_bytes)
        return 0;
    return err_say(
        why, -ENOTSUP,
        "not every scheduler supports disk quotas and rate limits yet: upgrade them all first");
}

/* An older agent would start the tenant's containers on all of its processors. */
static int admit_cpuset(const struct state *s, const Orlop__Tenant *t, struct err *why) {
    if (!*t->cpuset) return 0;
    if (s->rules < RULES_TENANT_CPUSET)
        return err_say(
            why, -ENOTSUP,
            "not every scheduler supports a tenant's cpuset yet: upgrade them all first");
    const Orlop__Tenant *old = state_tenant(s, t->name);
    if (old && str_eq(old->cpuset, t->cpuset)) return 0;
    list_each (it, &s->nodes_changed) {
        const struct node *n = list_entry(it, struct node, changed);
        if (n->inventory->rules < RULES_TENANT_CPUSET)
            return err_say(why, -ENOTSUP,
                           "node %s does not support a tenant's cpuset yet: upgrade or remove it",
                           n->name);
    }
    return 0;
}

int compat_admit_tenant(const struct state *s, const Orlop__TenantSetRequest *r, struct err *why) {
    if (!r->wanted) return 0;
    if (r->wanted->n_hosts && s->rules < RULES_ROUTES)
        return err_say(why, -ENOTSUP,
                       "some schedulers do not support routes: upgrade them all first");
    int e = admit_cpuset(s, r->wanted, why);
    if (e < 0) return e;
    return s->rules < RULES_SHARES ? admit_shares(r->wanted, why) : 0;
}
