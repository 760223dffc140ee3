// SPDX-License-Identifier: Apache-2.0
/* Traefik chooses a router for each entry point, by priority. Orlop has one route for both schemes, and chooses the most
 * specific one. So each host and path gets the settings of the routers that Traefik would choose for it. */
#include "proto/validate/route.h"
#include "proto/validate/route_options.h"
#include "traefik_labels.h"

/* Whether A matches every request that B matches. */
static bool route_covers(const Orlop__Route *a, const Orlop__Route *b) {
    const char *parent = strchr(b->host, '.');
    if (!str_eq(a->host, b->host) && !(*a->host == '*' && parent && str_eq(a->host + 1, parent)))
        return false;
    if (!str_starts(b->path, a->path)) return false;
    char next = b->path[strlen(a->path)];
    if (a->match == ORLOP__ROUTE__MATCH__EXACT) return !next && b->match == a->match;
    return a->match == ORLOP__ROUTE__MATCH__PREFIX || next == '/' ||
           (!next && b->match != ORLOP__ROUTE__MATCH__PREFIX);
}

static bool restricts_access(const Orlop__Route *r) {
    const Orlop__RouteOptions *o = r->options;
    return o &&
           (route_options_disabled_reason(o) || o->n_allow || o->basic_auth || o->forward_auth);
}

/* The default priority is the rule's length, by which a general rule with many hosts hides a specific one by accident.
 * Orlop has always served the specific one, and still does unless that would bypass a restriction. */
static bool is_preferred(const struct traefik_candidate *a, const struct traefik_candidate *b) {
    const struct traefik_candidate *higher = a->priority > b->priority ? a : b;
    bool a_covers = route_covers(a->route, b->route), b_covers = route_covers(b->route, a->route);
    if (a->priority != b->priority && (a->has_priority || b->has_priority || a_covers == b_covers ||
                                       restricts_access(higher->route)))
        return higher == a;
    return a_covers == b_covers ? restricts_access(a->route) : b_covers;
}

static const Orlop__Route *choose_router(const struct traefik_candidates *all,
                                         const Orlop__Route *place, bool https) {
    const struct traefik_candidate *best = NULL;
    for (const struct traefik_candidate *c = all->v; c < all->v + all->n; c++)
        if (c->https == https && route_covers(c->route, place) && (!best || is_preferred(c, best)))
            best = c;
    return best ? best->route : NULL;
}

static bool same_backend_and_options(struct compose_project *c, const Orlop__Route *a,
                                     const Orlop__Route *b) {
    if (a->port != b->port || a->h2c != b->h2c || a->https_backend != b->https_backend)
        return false;
    if (!a->options || !b->options) return a->options == b->options;
    size_t n = orlop__route_options__get_packed_size(a->options);
    if (n != orlop__route_options__get_packed_size(b->options)) return false;
    uint8_t *packed = cf_alloc(c, 2 * n);
    (void) orlop__route_options__pack(a->options, packed);
    (void) orlop__route_options__pack(b->options, packed + n);
    return memcmp(packed, packed + n, n) == 0;
}

Orlop__Route *traefik_merge(struct cf_manifest *m, const struct traefik_candidates *all,
                            const Orlop__Route *place) {
    const Orlop__Route *http = choose_router(all, place, false);
    const Orlop__Route *https = choose_router(all, place, true);
    Orlop__Route *r = cf_m_alloc(m, sizeof *r);
    bool serves_http = http && http->http == ORLOP__ROUTE__HTTP__SERVE;
    /* A router for HTTP alone is not replaced by a more general one for HTTPS. */
    if (serves_http && https && !route_covers(http, https)) https = NULL;
    *r = *(https ? https : http ? http : place);
    r->host = place->host;
    r->path = place->path;
    r->match = place->match;
    r->plain = serves_http && !https;
    r->self_signed = !r->plain;
    r->http = http ? http->http : ORLOP__ROUTE__HTTP__REDIRECT;
    if (serves_http && (!https || !same_backend_and_options(m->c, http, https)))
        r->http = ORLOP__ROUTE__HTTP__REDIRECT;
    return r;
}
