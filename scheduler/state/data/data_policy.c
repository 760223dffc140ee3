// SPDX-License-Identifier: Apache-2.0
#include "data_policy.h"

#include "data_mounts.h"
#include "proto/model/microvm.h"
#include "scheduler/state/rules.h"

static bool is_disposable(const Orlop__Service *def) {
    return def->snapshot && def->snapshot->disposable;
}

/* The last definition of a service that its app no longer has, or NULL. */
static const struct spec_service *last_definition(const struct service *svc) {
    const struct spec_service *def = NULL;
    for (size_t i = 0; !def && i < svc->app->n_history; i++)
        def = spec_find(svc->app->history[i], svc->name);
    return def;
}

static bool has_setting(const struct task *t, bool (*is_set)(const Orlop__Service *def)) {
    const struct spec_service *def = state_def_in(t->service->app->spec, t->service);
    if (def) return is_set(def->def);

    /* The last definition may have been rejected, and T's own may be outdated. So both must give the data up. */
    def = last_definition(t->service);
    return is_set(t->def->def) && (!def || is_set(def->def));
}

bool data_policy_is_disposable(const struct task *t) {
    return state_version_at_least(t->service, RULES_CACHES) && has_setting(t, is_disposable);
}

bool data_policy_has_backups_off(const struct task *t) {
    if (!state_version_at_least(t->service, RULES_CACHES)) return data_has_backups_off(t->def->def);
    return has_setting(t, data_has_backups_off);
}

bool data_policy_is_cache(const struct task *t) {
    const struct spec_service *wanted = rule_wanted(t->service);
    if (!wanted || !state_version_at_least(t->service, RULES_CACHES)) return false;
    if (microvm_disk_is_data(t->def->def)) return false;

    const bool is_replicated = rule_replicas(t->service) > 1 || wanted->def->autoscale;
    return is_replicated || data_policy_has_backups_off(t);
}
