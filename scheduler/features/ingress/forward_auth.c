// SPDX-License-Identifier: Apache-2.0
#include "forward_auth.h"

#include <strings.h>

#include "proto/validate/route.h"
#include "state/routes.h"

bool forward_auth_targets_service(const Orlop__Route *r, const Orlop__Service *def) {
    if (!r->options || !r->options->forward_auth) return false;
    const char *name = r->options->forward_auth->service;
    for (size_t i = 0; i < def->n_networks; i++)
        for (size_t k = 0; k < def->networks[i]->n_aliases; k++)
            if (strcasecmp(def->networks[i]->aliases[k], name) == 0) return true;
    return strcasecmp(def->name, name) == 0 || strcasecmp(def->hostname, name) == 0;
}

struct auth_search {
    const struct service *from, *found;
    const Orlop__Route *route;
};

static bool can_be_auth_service(const struct auth_search *q, const struct service *svc) {
    const struct spec_service *def = routes_active_definition(svc);
    if (!def || !tenant_same(q->from->app->name, svc->app->name) ||
        !forward_auth_targets_service(q->route, def->def) ||
        route_check_service_is_routable(svc->app->spec->app, def->def, NULL) < 0)
        return false;
    for (size_t i = 0; i < svc->n_vips; i++)
        for (size_t k = 0; k < q->from->n_vips; k++)
            if (svc->vips[i].network == q->from->vips[k].network) return true;
    return false;
}

static bool stop_at_second_auth_service(void *ctx, struct service *svc, const Orlop__Route *r) {
    struct auth_search *q = ctx;
    if (r->port != q->route->options->forward_auth->port || !can_be_auth_service(q, svc))
        return false;
    if (!q->found) q->found = svc;
    return q->found != svc;
}

bool forward_auth_resolves(const struct service *svc, const Orlop__Route *r) {
    struct auth_search q = {.from = svc, .route = r};
    map_each (struct service, other, &svc->app->services)
        if (can_be_auth_service(&q, other)) return true;
    return !routes_each(svc->app->state, stop_at_second_auth_service, &q) && q.found;
}
