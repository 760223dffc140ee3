// SPDX-License-Identifier: Apache-2.0
#include "interim.h"

#include "app_history.h"
#include "content_versions.h"
#include "legacy.h"
#include "proto/base/str.h"
#include "proto/model/unhashed.h"
#include "proto/validate/route.h"
#include "scheduler/state/rules.h"

struct interim {
    struct draft draft; /* begins as the requested manifest */
    const struct spec *accepted, *requested;
    struct map displaced; /* the accepted services that stop first */
};

/* --- services that stay as they are ---------------------------------------------------------- */

/* A and B may conflict, because the manifest does not list the host ports or devices that they will use. */
static bool may_share_host_ports_or_devices(const Orlop__Service *a, const Orlop__Service *b) {
    return (str_eq(a->network_mode, "host") && str_eq(b->network_mode, "host")) ||
           (a->n_devices && b->n_devices) || (a->n_device_requests && b->n_device_requests);
}

bool interim_displaces(const struct spec *before, const Orlop__Service *was,
                       const struct spec *after, const Orlop__Service *def) {
    if (draft_services_collide(was, def)) return true;
    if (draft_takes_over_writable_mount(before, was, after, def->name)) return true;

    const struct spec_service *earlier = spec_find(before, def->name);
    const bool ran_together = earlier && may_share_host_ports_or_devices(was, earlier->def);
    return !ran_together && may_share_host_ports_or_devices(was, def);
}

static bool is_displaced(const struct interim *x, const Orlop__Service *was) {
    for (size_t i = 0; was->replicas && i < x->requested->app->n_services; i++) {
        const struct spec_service *other = &x->requested->services[i];
        if (!other->def->replicas || spec_has_alike(x->accepted, other)) continue;
        if (interim_displaces(x->accepted, was, x->requested, other->def)) return true;
    }
    return false;
}

/* A job follows its app to a new network, or it could reach nothing. */
static void keep_job(struct interim *x, const Orlop__Service *was) {
    const struct spec_service *next = spec_find(x->requested, was->name);
    Orlop__Service job = *was;
    for (size_t i = 0; next && i < was->n_networks; i++) {
        if (spec_network(x->requested, was->networks[i]->network)) continue;
        job.networks = next->def->networks;
        job.n_networks = next->def->n_networks;
    }
    draft_import_service(&x->draft, x->accepted, &job);
}

/* The candidate starts no container of WAS: it removes it, scales it to 0, or has it as a scheduled job. */
static void keep_service(struct interim *x, const struct spec_service *was) {
    if (was->awaited) return; /* nothing would wait for it, so it would count as a server */

    if (is_displaced(x, was->def))
        draft_put(&x->draft, &x->displaced, was->def->name, was->def);
    else
        draft_import_service(&x->draft, x->accepted, was->def);
}

/* --- the settings of the other services ------------------------------------------------------ */

static bool can_keep_count(const Orlop__Service *was, const Orlop__Service *def) {
    if (!was->replicas || !def->replicas || was->mode != def->mode) return false;
    if (was->autoscale && !draft_messages_equal(was->resources, def->resources)) return false;
    if (was->replicas <= def->replicas) return true;

    /* The surplus replicas are updated too, so they must fit where they are. */
    return !rule_allows_one_replica(def) && draft_messages_equal(was->resources, def->resources) &&
           draft_messages_equal(was->placement, def->placement);
}

static void keep_count_and_policies(const Orlop__Service *was, Orlop__Service *def) {
    if (can_keep_count(was, def)) unhashed_copy(UNHASHED_COUNT, was, def);
    unhashed_copy(UNHASHED_SNAPSHOTS, was, def);

    /* A failover relies on the lease of the containers, so its policy changes with that. */
    const bool same_lease = was->start_needs_lease == def->start_needs_lease &&
                            was->lease_extra_ms == def->lease_extra_ms;
    if (same_lease) unhashed_copy(UNHASHED_STANDBY, was, def);
}

/* Returns the accepted ROUTE for the containers of NEXT, or NULL if they cannot serve it. */
static Orlop__Route *kept_route(struct interim *x, const Orlop__Route *route,
                                const struct spec_service *next) {
    const bool is_replaced = !spec_has_alike(x->accepted, next);
    const Orlop__Route *requested = draft_find_route(next->def, route);

    /* A canary gets a share of every route, so it would fail on a port that it has given up. */
    if (is_replaced && !requested && next->def->canary &&
        !draft_routes_to_port(next->def, route->port))
        return NULL;

    Orlop__Route *copy = arena_copy(x->draft.arena, &route->base);
    if (!copy) return NULL;
    content_versions_use_for_route(&x->draft, x->accepted, copy);

    /* How to reach a container is a property of that container. */
    if (is_replaced && requested) {
        copy->port = requested->port;
        copy->h2c = requested->h2c;
        copy->https_backend = requested->https_backend;
    }
    return copy;
}

static bool belonged_to_displaced(const struct interim *x, const Orlop__Route *route) {
    void *was;
    for (size_t i = 0; map_next(&x->displaced, &i, NULL, &was);)
        if (draft_find_route(was, route)) return true;
    return false;
}

/* WAS is NULL if the candidate adds NEXT. */
static void keep_routes(struct interim *x, const struct spec_service *was,
                        const struct spec_service *next, Orlop__Service *def) {
    const size_t n_accepted = was ? was->def->n_routes : 0;
    Orlop__Route **routes =
        arena_alloc(x->draft.arena, (n_accepted + def->n_routes + 1) * sizeof *routes);
    if (!routes) return;

    size_t n = 0;
    for (size_t i = 0; i < n_accepted; i++) {
        Orlop__Route *route = kept_route(x, was->def->routes[i], next);
        if (route) routes[n++] = route;
    }
    for (size_t i = 0; i < def->n_routes; i++)
        if (belonged_to_displaced(x, def->routes[i])) routes[n++] = def->routes[i];

    def->routes = routes;
    def->n_routes = n;
    if (route_check_service_is_routable(x->requested->app, def, NULL) < 0) def->n_routes = 0;
    if (!def->n_routes) def->canary = NULL;
}

/* --- the manifest ---------------------------------------------------------------------------- */

static bool runs_containers(const struct spec *requested, const enum trial *trials,
                            const char *service) {
    const struct spec_service *def = spec_find(requested, service);
    return def && (def->def->replicas || trials[def - requested->services]);
}

int interim_manifest(const struct spec *accepted, const struct spec *requested,
                     const enum trial *trials, enum interim_scope scope, struct arena *arena,
                     Orlop__App *ret) {
    struct interim x = {.accepted = accepted, .requested = requested};
    draft_init(&x.draft, requested->app, arena);

    /* 1. The candidate's jobs do not run. */
    for (size_t i = 0; i < requested->app->n_services; i++) {
        const Orlop__Service *def = requested->app->services[i];
        const struct spec_service *was = spec_find(accepted, def->name);
        const bool is_replaced_below = was && was->def->schedule && scope != INTERIM_OMIT_JOBS;
        if (def->schedule && !is_replaced_below) map_del(&x.draft.services, def->name);
    }

    /* 2. Services for which the candidate has no containers stay as they are. */
    for (size_t i = 0; i < accepted->app->n_services; i++) {
        const struct spec_service *was = &accepted->services[i];
        if (runs_containers(requested, trials, was->def->name)) continue;

        if (was->def->schedule && scope != INTERIM_OMIT_JOBS)
            keep_job(&x, was->def);
        else if (scope == INTERIM_KEEP_ALL)
            keep_service(&x, was);
    }

    /* 3. The others keep their settings. */
    for (size_t i = 0; scope == INTERIM_KEEP_ALL && i < requested->app->n_services; i++) {
        const struct spec_service *next = &requested->services[i];
        const struct spec_service *was = spec_find(accepted, next->def->name);
        Orlop__Service *def = map_get(&x.draft.services, next->def->name);
        if (!def || (was && !runs_containers(requested, trials, def->name))) continue;

        if (was && !next->once) keep_count_and_policies(was->def, def);
        keep_routes(&x, was, next, def);
    }

    map_fini(&x.displaced);
    return draft_finish(&x.draft, ret);
}

/* --- tasks ----------------------------------------------------------------------------------- */

const Orlop__Service *interim_requested_def(const struct task *t) {
    if (!t->spec->variant) return legacy_task_definition(t);

    const struct spec *requested = app_history_find(t->service->app, t->spec->revision);
    const struct spec_service *def = requested ? spec_find(requested, t->service->name) : NULL;
    return def && spec_is_alike(def, t->def) ? def->def : t->def->def;
}

bool interim_drops_port(const struct task *t, uint32_t port) {
    if (!t->spec->variant) return legacy_drops_port(t, port);

    for (size_t i = 0; i < t->def->def->n_ports; i++)
        if (t->def->def->ports[i]->target == port) return false;
    return !draft_routes_to_port(interim_requested_def(t), port);
}
