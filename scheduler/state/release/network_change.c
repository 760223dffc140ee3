// SPDX-License-Identifier: Apache-2.0
#include "network_change.h"

#include <errno.h>

#include "legacy.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/rules.h"

const char *network_change_of(const struct service *svc) {
    const struct spec *old = svc->update.good;
    if (!old || svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING) return NULL;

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

void network_change_describe(const char *key, bool canary, struct err *ret) {
    err_say(ret, -ENETUNREACH,
            "network %s is replaced: connections between old and new containers fail until all "
            "have been updated%s",
            key, canary ? ", and the canary gets all requests" : "");
}

bool network_change_separates(const struct service *svc) {
    if (legacy_applies(svc->app)) return legacy_reverts_network_change(svc);
    return network_change_of(svc) != NULL;
}
