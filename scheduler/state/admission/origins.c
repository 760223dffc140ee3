// SPDX-License-Identifier: Apache-2.0
#include "origins.h"

#include <errno.h>

#include "proto/model/upgrade.h"
#include "proto/validate/check.h"
#include "scheduler/state/policy.h"

static bool can_have_any_count(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_ports; i++)
        if (def->ports[i]->slot) return false;
    for (size_t i = 0; i < def->n_networks; i++)
        if (*def->networks[i]->ipv4_address || *def->networks[i]->ipv6_address) return false;
    return def->mode == ORLOP__SERVICE__MODE__REPLICATED && !*def->container_name &&
           check_manual_scaling_allowed(def, NULL) == 0;
}

/* The count that the earlier Compose file has named goes away with its key. */
static void keep_scaled_count(const Orlop__AppApplyRequest *r, const Orlop__Service *now,
                              Orlop__Service *next) {
    const Orlop__Origin *file = now->origin;
    const bool is_of_file = file && file->has_replicas && file->replicas == now->replicas;

    /* `up` starts whatever is stopped, and `run` adds services without replicas or an origin. */
    const bool must_start = !now->replicas && (r->start || r->create || !file);
    if (!is_of_file && !must_start && can_have_any_count(now) && can_have_any_count(next))
        next->replicas = now->replicas;
}

int origins_admit(const struct state *s, Orlop__AppApplyRequest *r) {
    char key[TENANT_FULL_MAX];
    struct map by_service = {0};
    const struct app *a = r->app ? state_app(s, state_app_key(s, r->app, key)) : NULL;
    int e = 0;
    for (size_t i = 0; !e && i < r->n_origins; i++)
        e = map_set(&by_service, r->origins[i]->service, r->origins[i]);

    for (size_t i = 0; !e && r->app && i < r->app->n_services; i++) {
        Orlop__Service *def = r->app->services[i];
        const Orlop__ServiceOrigin *m = map_get(&by_service, def->name);
        if (!m) continue;

        /* The previous release would count the origin as part of the container. */
        if (upgrade_is_complete(s->rules)) def->origin = m->origin;
        if (def->origin) pb_forget_unknown(&def->origin->base);
        const struct spec_service *now = a && !a->removing ? spec_find(a->spec, def->name) : NULL;
        if (now && m->keep_replicas) keep_scaled_count(r, now->def, def);
    }
    r->n_origins = 0;
    map_fini(&by_service);
    return e < 0 ? -ENOMEM : 0;
}
