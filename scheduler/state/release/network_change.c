// SPDX-License-Identifier: Apache-2.0
#include "network_change.h"

#include <errno.h>

#include "scheduler/state/network/net.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/swap_locks.h"

const char *network_change_since(const struct service *svc, const struct spec *old) {
    const struct state *s = svc->app->state;
    const struct spec_service *def = spec_find(old, svc->name);
    for (size_t i = 0; def && i < def->def->n_networks; i++) {
        const char *key = def->def->networks[i]->network;
        const Orlop__Network *before = spec_network(old, key);
        const struct network *n = state_network_of(s, svc->app->spec, key);
        if (n && n->app == svc->app && before && !before->external &&
            !net_is_compatible(s, n, before))
            return key;
    }
    return NULL;
}

const char *network_change_of(const struct service *svc) {
    if (!svc->update.good || svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING) return NULL;
    return network_change_since(svc, svc->update.good);
}

void network_change_describe(const char *key, bool canary, struct err *ret) {
    err_say(ret, -ENETUNREACH,
            "network %s is replaced: connections between old and new containers fail until all "
            "have been updated%s",
            key, canary ? ", and the canary gets all requests" : "");
}

bool network_change_needs_full_revert(const struct service *svc) {
    const enum spec_cause cause = svc->app->spec->cause;
    return state_version_at_least(svc, RULES_ACCEPTED) && cause != SPEC_REVERT &&
           cause != SPEC_RESTORE && network_change_of(svc);
}

int network_change_check_revert(const struct service *svc, struct err *why) {
    return network_change_needs_full_revert(svc)
               ? swaps_check_none_in_progress(svc->app->state, svc->app->name, why)
               : 0;
}

const Orlop__Network *network_change_effective_def(const struct app *a, const struct spec *p,
                                                   const char *key) {
    const struct network *n = p == a->spec ? NULL : state_network_of(a->state, p, key);
    const Orlop__Network *newest = n && !n->retired ? NULL : spec_network(a->spec, key);
    return newest ? newest : spec_network(p, key);
}
