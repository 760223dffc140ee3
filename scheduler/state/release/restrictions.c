// SPDX-License-Identifier: Apache-2.0
#include "restrictions.h"

#include <errno.h>

#include "content_versions.h"
#include "proto/base/cidr.h"
#include "proto/base/str.h"
#include "proto/validate/route_options.h"

/* Removes from O, a shallow copy of a route's options, the restrictions that must not be given to a route of D that has
 * the options PRESENT. */
typedef void restriction_filter(const struct draft *d, const struct spec *from,
                                const Orlop__RouteOptions *present, Orlop__RouteOptions *o);

struct transfer {
    struct draft *draft;
    const struct spec *from;
    restriction_filter *filter; /* NULL: all restrictions are transferred */
};

static const Orlop__RouteOptions *options_of(const Orlop__Route *r) {
    static const Orlop__RouteOptions none = ORLOP__ROUTE_OPTIONS__INIT;
    return r->options ? r->options : &none;
}

static bool is_restricted(const Orlop__RouteOptions *o) {
    return route_options_disabled_reason(o) || o->n_allow || o->maintenance || o->rate_limit ||
           o->basic_auth || o->forward_auth;
}

/* TO borrows from FROM. */
static void copy_restrictions(const Orlop__RouteOptions *from, Orlop__RouteOptions *to) {
    if (route_options_disabled_reason(from)) *to = *from; /* other options can cancel `closed` */
    if (from->n_allow) {
        to->allow = from->allow;
        to->n_allow = from->n_allow;
    }
    if (from->maintenance) to->maintenance = from->maintenance;
    if (from->rate_limit) to->rate_limit = from->rate_limit;
    if (from->basic_auth) to->basic_auth = from->basic_auth;
    if (from->forward_auth) to->forward_auth = from->forward_auth;
}

const Orlop__Route *restrictions_find_route(const Orlop__App *app, const Orlop__Route *r) {
    const Orlop__Route *found = NULL;
    for (size_t i = 0; !found && i < app->n_services; i++)
        found = draft_find_route(app->services[i], r);
    return found;
}

bool restrictions_differ(const Orlop__Route *current, const Orlop__Route *next) {
    if (!is_restricted(options_of(current))) return false;
    Orlop__RouteOptions restricted = *options_of(next); /* shallow */
    copy_restrictions(current->options, &restricted);
    return !draft_messages_equal(&restricted, options_of(next));
}

/* A copy, because the draft renames references to secrets. NULL: out of memory. */
static Orlop__Route *import_route(const struct transfer *x, const Orlop__Route *r) {
    Orlop__Route *copy = arena_copy(x->draft->arena, &r->base);
    if (copy) content_versions_use_for_route(x->draft, x->from, copy);
    x->draft->no_memory |= !copy;
    return copy;
}

/* The options of R that go to PRESENT, which is NULL for a route that the draft lacks. Shallow. */
static Orlop__RouteOptions transferred_options(const struct transfer *x, const Orlop__Route *r,
                                               const Orlop__Route *present) {
    static const Orlop__Route open = ORLOP__ROUTE__INIT;
    Orlop__RouteOptions o = *options_of(r);
    if (x->filter) x->filter(x->draft, x->from, options_of(present ? present : &open), &o);
    return o;
}

static bool has_restrictions_for(const struct transfer *x, const Orlop__Route *r,
                                 const Orlop__Route *present) {
    const Orlop__RouteOptions o = transferred_options(x, r, present);
    return is_restricted(&o);
}

static void restrict_route(const struct transfer *x, Orlop__Route *route) {
    const Orlop__Route *r = restrictions_find_route(x->from->app, route);
    if (!r || !has_restrictions_for(x, r, route) || !(r = import_route(x, r))) return;

    const Orlop__RouteOptions o = transferred_options(x, r, route);
    if (!route->options) route->options = pb_new(x->draft->arena, route_options);
    if (route->options) copy_restrictions(&o, route->options);
    x->draft->no_memory |= !route->options;
}

static bool draft_has_route(const struct draft *d, const Orlop__Route *r) {
    map_each (const Orlop__Service, def, &d->services)
        if (draft_find_route(def, r)) return true;
    return false;
}

/* Whether a route of DEF would get the requests of R. */
static bool would_serve(const Orlop__Service *def, const Orlop__Route *r) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (str_eq(def->routes[i]->host, r->host) && str_starts(r->path, def->routes[i]->path))
            return true;
    return false;
}

static void add_restricted_routes(const struct transfer *x, Orlop__Service *def,
                                  const Orlop__Service *now) {
    struct draft *d = x->draft;
    Orlop__Route **all =
        arena_alloc(d->arena, (def->n_routes + now->n_routes + 1) * sizeof(void *));
    d->no_memory |= !all;
    if (!all) return;
    for (size_t i = 0; i < def->n_routes; i++) all[i] = def->routes[i];
    def->routes = all;

    for (size_t i = 0; i < now->n_routes; i++) {
        const Orlop__Route *r = now->routes[i];
        if (!has_restrictions_for(x, r, NULL) || !would_serve(def, r) || draft_has_route(d, r))
            continue;
        if ((all[def->n_routes] = import_route(x, r))) def->n_routes++;
    }
}

static void restrict_service(const struct transfer *x, Orlop__Service *def) {
    const struct spec_service *now = spec_find(x->from, def->name);
    for (size_t i = 0; i < def->n_routes; i++) restrict_route(x, def->routes[i]);
    if (now && def->n_routes) add_restricted_routes(x, def, now->def);
}

/* --- going back ------------------------------------------------------------------------------ */

void restrictions_keep(struct draft *d, Orlop__Service *def, const struct spec *current) {
    restrict_service(&(struct transfer){.draft = d, .from = current}, def);
}

int restrictions_keep_in_manifest(Orlop__App **manifest, const struct spec *current,
                                  struct arena *arena) {
    struct draft d;
    Orlop__App result;
    if (!current->has_routes) return 0;

    draft_init(&d, *manifest, arena);
    map_each (Orlop__Service, def, &d.services) restrictions_keep(&d, def, current);
    if (draft_finish(&d, &result) < 0) return -ENOMEM;
    *manifest = arena_copy(arena, &result.base);
    return *manifest ? 0 : -ENOMEM;
}

/* --- a candidate ----------------------------------------------------------------------------- */

static bool allows_range(const Orlop__RouteOptions *o, const char *range) {
    struct cidr inner, outer;
    for (size_t i = 0; i < o->n_allow; i++)
        if (cidr_parse(range, &inner) && cidr_parse(o->allow[i], &outer) &&
            cidr_contains(&outer, &inner))
            return true;
    return false;
}

static bool allows_all_clients_of(const Orlop__RouteOptions *o, const Orlop__RouteOptions *other) {
    for (size_t i = 0; i < other->n_allow; i++)
        if (!allows_range(o, other->allow[i])) return false;
    return other->n_allow > 0;
}

/* Maintenance and rate limits protect no page, and would distort the trial. */
static void only_new_access_controls(const struct draft *d, const struct spec *from,
                                     const Orlop__RouteOptions *present, Orlop__RouteOptions *o) {
    o->maintenance = NULL;
    o->rate_limit = NULL;
    if (allows_all_clients_of(o, present)) o->n_allow = 0;

    /* Asking a service that does not run yet, or that a rejection removes, would lock everyone out. */
    const char *service = o->forward_auth ? o->forward_auth->service : "";
    const bool is_missing = spec_find(from, service) && !map_get(&d->services, service);
    if (present->forward_auth || is_missing) o->forward_auth = NULL;
}

static bool has_restricted_route(const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_routes; k++)
            if (is_restricted(options_of(app->services[i]->routes[k]))) return true;
    return false;
}

int restrictions_add_new(const Orlop__App *app, const struct spec *candidate, struct arena *arena,
                         Orlop__App *ret) {
    *ret = *app;
    if (!has_restricted_route(candidate->app)) return 0;

    struct draft d;
    const struct transfer x = {&d, candidate, only_new_access_controls};
    draft_init(&d, app, arena);
    map_each (Orlop__Service, def, &d.services) restrict_service(&x, def);
    if (draft_finish(&d, ret) < 0) return -ENOMEM;
    return !draft_messages_equal(app, ret);
}
