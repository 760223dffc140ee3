// SPDX-License-Identifier: Apache-2.0
#include "restrictions.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/release/content_versions.h"

static const Orlop__RouteOptions *options_of(const Orlop__Route *r) {
    static const Orlop__RouteOptions none = ORLOP__ROUTE_OPTIONS__INIT;
    return r->options ? r->options : &none;
}

static bool is_restricted(const Orlop__Route *r) {
    const Orlop__RouteOptions *o = options_of(r);
    return *o->closed || o->n_allow || o->maintenance || o->rate_limit || o->basic_auth ||
           o->forward_auth;
}

/* TO borrows from FROM. */
static void copy_restrictions(const Orlop__RouteOptions *from, Orlop__RouteOptions *to) {
    if (*from->closed) to->closed = from->closed;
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
    if (!is_restricted(current)) return false;
    Orlop__RouteOptions restricted = *options_of(next); /* shallow */
    copy_restrictions(current->options, &restricted);
    return !draft_messages_equal(&restricted, options_of(next));
}

/* A copy, because the draft renames references to secrets. NULL: out of memory. */
static Orlop__Route *import_route(struct draft *d, const struct spec *current,
                                  const Orlop__Route *r) {
    Orlop__Route *copy = arena_copy(d->arena, &r->base);
    if (copy) content_versions_use_for_route(d, current, copy);
    d->no_memory |= !copy;
    return copy;
}

static void restrict_route(struct draft *d, Orlop__Route *route, const struct spec *current) {
    const Orlop__Route *now = restrictions_find_route(current->app, route);
    if (!now || !is_restricted(now) || !(now = import_route(d, current, now))) return;

    if (!route->options) route->options = pb_new(d->arena, route_options);
    if (route->options) copy_restrictions(now->options, route->options);
    d->no_memory |= !route->options;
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

static void keep_restricted_routes(struct draft *d, Orlop__Service *def, const struct spec *current,
                                   const Orlop__Service *now) {
    Orlop__Route **all =
        arena_alloc(d->arena, (def->n_routes + now->n_routes + 1) * sizeof(void *));
    d->no_memory |= !all;
    if (!all) return;
    for (size_t i = 0; i < def->n_routes; i++) all[i] = def->routes[i];
    def->routes = all;

    for (size_t i = 0; i < now->n_routes; i++) {
        const Orlop__Route *r = now->routes[i];
        if (!is_restricted(r) || !would_serve(def, r) || draft_has_route(d, r)) continue;
        if ((all[def->n_routes] = import_route(d, current, r))) def->n_routes++;
    }
}

void restrictions_keep(struct draft *d, Orlop__Service *def, const struct spec *current) {
    const struct spec_service *now = spec_find(current, def->name);
    for (size_t i = 0; i < def->n_routes; i++) restrict_route(d, def->routes[i], current);
    if (now && def->n_routes) keep_restricted_routes(d, def, current, now->def);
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
