// SPDX-License-Identifier: Apache-2.0
/* Converts a service's Traefik labels to routes. A router is not skipped, because it might protect a path: if its
 * middlewares cannot be translated its routes are closed, and after any other problem the service gets no route. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/validate/route_options.h"
#include "traefik_labels.h"
#include "traefik_rule.h"

#define REMEDY "; change the labels, or set x-orlop.route"

struct traefik {
    struct cf_manifest *m;
    Orlop__Service *s;
    bool requested; /* by `route: traefik` */
    struct traefik_labels labels;
    struct traefik_candidates candidates;
    const char *error; /* the first error */
    const struct cf_node *error_at;
};

struct router {
    const char *name;
    const struct cf_node *labels;
    Orlop__Route backend; /* its port and protocol */
    struct traefik_effect effect;
    bool http, https;
    bool no_service;    /* noop@internal, for routers that only redirect */
    const char *closed; /* why some of its routes are closed, or NULL */
    bool has_priority;
    int64_t priority;
};

printf_like(3, 4) static void record_traefik_error(struct traefik *t, const struct cf_node *at,
                                                   const char *fmt, ...) {
    char text[CF_PATH];
    va_list ap;
    if (t->error) return;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    t->error = cf_printf(t->m->c, "%s" REMEDY, text);
    t->error_at = at;
}

/* --- which labels are understood ------------------------------------------------------------- */

/* Returns the pattern that KEY matches, or NULL. A pattern may end with "*". */
static const char *find_pattern(const char *key, const char *const *patterns) {
    for (; *patterns; patterns++) {
        size_t n = strcspn(*patterns, "*");
        if (strncmp(key, *patterns, n) == 0 && ((*patterns)[n] || !key[n])) return *patterns;
    }
    return NULL;
}

/* SECTION is "http.routers." or the like, and NAME one of its entries. Both are "" for the other labels. */
static void check_label_keys(struct traefik *t, const struct cf_node *labels, const char *section,
                             const char *name, const char *const *known,
                             const char *const *ignored) {
    for (uint32_t i = 0; labels && i < labels->n; i++) {
        const struct cf_entry *e = &labels->entries[i];
        const char *kind = find_pattern(e->key, ignored);
        if (kind)
            cf_warn_once(t->m->c, e->value, "traefik",
                         cf_printf(t->m->c, "Orlop's routes ignore traefik.%s%s%s", section,
                                   *section ? "*." : "", kind));
        else if (!find_pattern(e->key, known))
            record_traefik_error(t, e->value, "traefik.%s%.60s%s%.80s is not supported", section,
                                 name, *section ? "." : "", e->key);
    }
}

/* --- a router's service ---------------------------------------------------------------------- */

/* The name of the service that the router names, or of the only one; "" if there is none. */
static const char *find_backend_service_name(struct traefik *t, struct router *r) {
    const struct cf_node *named = cf_get(r->labels, "service"), *all = t->labels.services;
    if (!named && all->n > 1)
        record_traefik_error(t, r->labels, "router %.60s names no service, and there are several",
                             r->name);
    if (!named) return all->n ? all->entries[0].key : "";
    const char *name = traefik_normalize_name(t->m->c, named->s);
    r->no_service = str_eq(name, "noop@internal");
    if (!r->no_service && !cf_get(all, name))
        record_traefik_error(t, named,
                             "router %.60s leads to %.60s, which these labels do not define",
                             r->name, name);
    return r->no_service && all->n ? all->entries[0].key : name;
}

/* 0 if S has no TCP port. */
static uint32_t lowest_port(const Orlop__Service *s) {
    uint32_t lowest = 0;
    for (size_t i = 0; i < s->n_expose + s->n_ports; i++) {
        const Orlop__Port *p = i < s->n_expose ? NULL : s->ports[i - s->n_expose];
        uint32_t port = p ? p->target : s->expose[i]->port;
        if ((p ? p->protocol : s->expose[i]->protocol) == ORLOP__PORT__PROTOCOL__UDP) continue;
        if (!lowest || port < lowest) lowest = port;
    }
    return lowest;
}

static bool has_label_with_prefix(const struct cf_node *labels, const char *prefix) {
    for (uint32_t i = 0; labels && i < labels->n; i++)
        if (str_starts(labels->entries[i].key, prefix)) return true;
    return false;
}

#define COOKIE "loadbalancer.sticky.cookie"

static Orlop__RouteSticky *read_sticky(struct traefik *t, const struct cf_node *labels) {
    const char *name = cf_get_str(labels, COOKIE ".name");
    const char *same_site = cf_get_str(labels, COOKIE ".samesite");
    if (!traefik_is_true(cf_get(labels, COOKIE)) && !has_label_with_prefix(labels, COOKIE "."))
        return NULL;
    Orlop__RouteSticky *sticky = cf_m_alloc(t->m, sizeof *sticky);
    orlop__route_sticky__init(sticky);
    sticky->cookie = cf_m_text(t->m, name ? name : cf_printf(t->m->c, "_%.40s", t->s->name));
    sticky->secure = traefik_is_true(cf_get(labels, COOKIE ".secure"));
    sticky->http_only = traefik_is_true(cf_get(labels, COOKIE ".httponly"));
    sticky->same_site = cf_m_text(t->m, same_site);
    if (*sticky->same_site)
        *str_writable(sticky->same_site) = (char) toupper((unsigned char) *sticky->same_site);
    return sticky;
}

static void read_backend(struct traefik *t, struct router *r) {
    static const char *const known[] = {
        "loadbalancer.server.port",
        "loadbalancer.server.scheme",
        "loadbalancer.passhostheader",
        "loadbalancer.responseforwarding.*", /* the proxy does not delay responses */
        "loadbalancer.sticky",
        "loadbalancer.sticky.cookie",
        "loadbalancer.sticky.cookie.name",
        "loadbalancer.sticky.cookie.secure",
        "loadbalancer.sticky.cookie.httponly",
        "loadbalancer.sticky.cookie.samesite",
        NULL};
    static const char *const ignored[] = {"loadbalancer.healthcheck.*",
                                          "loadbalancer.serverstransport", NULL};
    const char *name = find_backend_service_name(t, r);
    const struct cf_node *labels = cf_get(t->labels.services, name);
    const struct cf_node *port = cf_get(labels, "loadbalancer.server.port");
    const struct cf_node *scheme = cf_get(labels, "loadbalancer.server.scheme");
    Orlop__Route *b = &r->backend;
    check_label_keys(t, labels, "http.services.", name, known, ignored);
    if (traefik_is_false(cf_get(labels, "loadbalancer.passhostheader")))
        record_traefik_error(t, labels, "passhostheader=false is not supported");
    b->port = lowest_port(t->s);
    if (port && str_to_u32(port->s, UINT16_MAX, &b->port) < 0)
        record_traefik_error(t, port, "invalid port \"%.40s\"", port->s);
    b->default_port = !port && !b->port;
    if (b->default_port) b->port = ROUTE_HTTP_PORT;
    b->h2c = scheme && str_eq(scheme->s, "h2c");
    b->https_backend = scheme && str_eq(scheme->s, "https");
    if (scheme && !b->h2c && !b->https_backend && !str_eq(scheme->s, "http"))
        record_traefik_error(t, scheme, "the backend scheme must be http, https or h2c, not %.40s",
                             scheme->s);
    r->effect.options.sticky = read_sticky(t, labels);
}

/* --- a router -------------------------------------------------------------------------------- */

/* An entry point with another name may be private, which only Traefik's static configuration shows. */
static void read_entry_points(struct traefik *t, struct router *r) {
    static const char *const plain[] = {"web", "http", NULL};
    static const char *const secure[] = {"websecure", "web-secure", "https", NULL};
    const char *list = cf_get_str(r->labels, "entrypoints");
    const char *options = cf_get_str(r->labels, "tls.options");
    for (const char *name; (name = traefik_next_item(t->m->c, &list));) {
        name = traefik_normalize_name(t->m->c, name);
        r->http |= cf_is_word(name, plain);
        r->https |= cf_is_word(name, secure);
        if (!cf_is_word(name, secure) && !cf_is_word(name, plain))
            record_traefik_error(t, cf_get(r->labels, "entrypoints"),
                                 "the entry point %.60s is neither web nor websecure", name);
    }
    if (!r->http && !r->https) r->http = r->https = true;
    if (traefik_is_true(cf_get(r->labels, "tls")) || has_label_with_prefix(r->labels, "tls.")) {
        r->http = false;
        r->https = true;
    }
    if (options && !str_eq(options, "default"))
        r->effect.problem = "tls.options is not supported, and may require client certificates";
}

static const char *format_origin_url(struct cf_manifest *m, const Orlop__Route *route, bool https) {
    return cf_printf(m->c, "%s://%s/", https ? "https" : "http", route->host);
}

/* Whether ROUTE has exactly one redirect rule, which traefik_redirect() supports. Both schemes of a router get the same
 * result, because a route serves HTTP only if they have the same options. */
static bool has_simple_redirect(struct cf_manifest *m, const struct router *r,
                                const Orlop__Route *route) {
    if (route->options->n_redirect_rules != 1 || *route->host == '*') return false;
    const Orlop__RouteRegexRule *rule = route->options->redirect_rules[0];
    const char *target;
    for (int https = !r->http; https <= r->https; https++)
        if (traefik_redirect(m->c, rule->regex, rule->replacement,
                             format_origin_url(m, route, https),
                             &target) == TRAEFIK_REDIRECT_UNSUPPORTED)
            return false;
    return true;
}

static void simplify_redirect(struct cf_manifest *m, bool https, Orlop__Route *route) {
    const Orlop__RouteRegexRule *rule = route->options->redirect_rules[0];
    const char *target = NULL, *origin = format_origin_url(m, route, https);
    enum traefik_redirect kind =
        traefik_redirect(m->c, rule->regex, rule->replacement, origin, &target);
    route->options->n_redirect_rules = 0;
    bool keep_path = kind == TRAEFIK_REDIRECT_KEEP_PATH;
    if (!target || (keep_path && str_eq(cf_printf(m->c, "%s/", target), origin))) return;
    if (keep_path && str_eq(target, cf_printf(m->c, "https://%s", route->host))) {
        route->http = rule->permanent ? ORLOP__ROUTE__HTTP__REDIRECT_MOVED
                                      : ORLOP__ROUTE__HTTP__REDIRECT_FOUND;
        return;
    }
    Orlop__RouteRedirect *redirect = route->options->redirect = cf_m_alloc(m, sizeof *redirect);
    orlop__route_redirect__init(redirect);
    redirect->to = cf_m_text(m, target);
    redirect->keep_path = keep_path;
    redirect->permanent = rule->permanent;
    route->options->n_strip_prefixes = 0; /* prefix stripping would come after the redirect */
}

static void set_route_options(struct traefik *t, struct router *r, bool https,
                              Orlop__Route *route) {
    Orlop__RouteOptions *o = route->options = cf_m_alloc(t->m, sizeof *o);
    const char *problem = r->effect.problem;
    struct err err;
    *o = r->effect.options;
    route->http = r->effect.http;
    if (!problem && has_simple_redirect(t->m, r, route)) simplify_redirect(t->m, https, route);
    o->redirects_only = r->no_service && o->n_redirect_rules;
    route_options_disable_on_old_nodes(o);
    if (!problem && route_options_check(o, &err) < 0) problem = err.text;
    if (problem && t->requested)
        record_traefik_error(t, r->labels, "router %.60s: %s", r->name, problem);
    if (!problem && r->no_service && !o->redirect && !o->redirects_only)
        problem = "its service is noop@internal";
    if (problem) {
        orlop__route_options__init(o);
        o->closed =
            cf_m_text(t->m, cf_printf(t->m->c, "router %.60s: %s" REMEDY, r->name, problem));
        str_make_printable(str_writable(o->closed), "");
        r->closed = o->closed;
    }
    if (!orlop__route_options__get_packed_size(o)) route->options = NULL;
}

static void add_route_candidate(struct traefik *t, struct router *r,
                                const struct traefik_match *match, bool https) {
    struct traefik_candidates *all = &t->candidates;
    Orlop__Route *route = cf_m_route(t->m, match->host, match->path);
    struct err err;
    if (match->exact) {
        route->match = ORLOP__ROUTE__MATCH__EXACT;
        route->path = cf_m_text(t->m, match->path);
    } else if (*route->path && !str_ends(match->path, "/")) {
        route->match = ORLOP__ROUTE__MATCH__PREFIX;
    }
    route->port = r->backend.port;
    route->default_port = r->backend.default_port;
    route->h2c = r->backend.h2c;
    route->https_backend = r->backend.https_backend;
    route->of_labels = !t->requested;
    set_route_options(t, r, https, route);
    if (route_check(route, &err) < 0)
        record_traefik_error(t, cf_get(r->labels, "rule"), "%s", err.text);
    if (all->n == array_len(all->v))
        record_traefik_error(t, r->labels, "its routers have too many hosts and paths");
    else
        all->v[all->n++] = (struct traefik_candidate){route, https, r->has_priority, r->priority};
}

/* If the priority is unset or 0, it is the length of the rule. */
static void read_priority(struct traefik *t, struct router *r, const char *rule) {
    const struct cf_node *label = cf_get(r->labels, "priority");
    bool negative = label && *label->s == '-';
    uint64_t n = 0;
    if (label && str_to_u64(label->s + negative, INT64_MAX, &n) < 0)
        record_traefik_error(t, label, "invalid priority \"%.40s\"", label->s);
    r->has_priority = n != 0;
    r->priority = !n ? (int64_t) strlen(rule) : negative ? -(int64_t) n : (int64_t) n;
}

static void read_router(struct traefik *t, const char *name, const struct cf_node *labels) {
    static const char *const known[] = {
        "rule",     "rulesyntax", "entrypoints",      "service",     "middlewares",
        "priority", "tls",        "tls.certresolver", "tls.options", NULL};
    static const char *const ignored[] = {"tls.domains*", "observability.*", NULL};
    const struct cf_node *rule = cf_get(labels, "rule");
    struct router r = {.name = name, .labels = labels};
    struct traefik_matches matches = {0};
    const char *problem = rule ? traefik_rule(t->m->c, rule->s, &matches) : "is missing";
    if (problem) {
        record_traefik_error(t, rule ? rule : labels, "the rule of router %.60s %s", name, problem);
        return;
    }
    check_label_keys(t, labels, "http.routers.", name, known, ignored);
    traefik_middlewares(t->m, cf_get_str(labels, "middlewares"), &r.effect);
    read_entry_points(t, &r);
    read_backend(t, &r);
    read_priority(t, &r, rule->s);
    /* Orlop redirects to HTTPS by default, and the host may belong to another service. */
    if (r.no_service && !r.effect.problem && !r.effect.options.n_redirect_rules &&
        r.effect.http != ORLOP__ROUTE__HTTP__SERVE)
        return;
    for (size_t i = 0; i < matches.n && !t->error; i++) {
        if (r.http) add_route_candidate(t, &r, &matches.v[i], false);
        if (r.https) add_route_candidate(t, &r, &matches.v[i], true);
    }
    if (r.closed && !t->error) cf_warn(t->m->c, rule, "traefik", "requests get 503: %s", r.closed);
}

static void add_merged_route(struct traefik *t, const Orlop__Route *place) {
    for (size_t i = 0; i < t->s->n_routes; i++)
        if (route_same_place(t->s->routes[i], place)) return;
    if (t->s->n_routes == ROUTES_OF_SERVICE_MAX)
        record_traefik_error(t, NULL, "a service has at most %d routes", ROUTES_OF_SERVICE_MAX);
    CF_M_ADD(t->m, t->s->routes, t->s->n_routes, traefik_merge(t->m, &t->candidates, place));
}

/* The proxy prefers a named host to a wildcard, so the wildcard's paths are repeated for such hosts. */
static void add_wildcard_paths(struct traefik *t, const Orlop__Route *wildcard) {
    Orlop__Route place = *wildcard;
    for (size_t i = 0;
         *wildcard->host == '*' && *wildcard->path && i < t->candidates.n && !t->error; i++) {
        place.host = t->candidates.v[i].route->host;
        if (str_eq(place.host + strcspn(place.host, "."), wildcard->host + 1))
            add_merged_route(t, &place);
    }
}

static void convert_labels(struct traefik *t) {
    static const char *const known[] = {"enable", "docker.*", "swarm.*", NULL};
    static const char *const ignored[] = {"tcp.*", "udp.*", NULL};
    const struct cf_node *routers = t->labels.routers;
    struct err err;
    check_label_keys(t, t->labels.other, "", "", known, ignored);
    if (!routers->n)
        record_traefik_error(t, NULL, "no label traefik.http.routers.NAME.rule names a host");
    for (uint32_t i = 0; i < routers->n && !t->error; i++)
        read_router(t, routers->entries[i].key, routers->entries[i].value);
    for (size_t i = 0; i < t->candidates.n && !t->error; i++) {
        add_merged_route(t, t->candidates.v[i].route);
        add_wildcard_paths(t, t->candidates.v[i].route);
    }
    if (!t->s->n_routes) record_traefik_error(t, NULL, "its routers only redirect to HTTPS");
    if (route_check_service_is_routable(t->m->app, t->s, &err) < 0)
        record_traefik_error(t, NULL, "%s", err.text);
    if (!t->error && !t->requested && !cf_get(t->labels.other, "enable"))
        cf_warn(t->m->c, routers->entries[0].value, "traefik",
                "these labels define a route although traefik.enable is not set: set it to true or "
                "false");
}

/* --- labels that are meant for a real Traefik ------------------------------------------------ */

static bool has_traefik_service(const struct cf_node *services) {
    for (uint32_t i = 0; services && i < services->n; i++) {
        const char *image = cf_get_str(services->entries[i].value, "image");
        const char *last = image && strrchr(image, '/') ? strrchr(image, '/') + 1 : image;
        if (str_eq(services->entries[i].key, "traefik") ||
            (last && str_starts(last, "traefik") && strchr(":@", last[strlen("traefik")])))
            return true;
    }
    return false;
}

static bool is_on_external_network(const struct traefik *t) {
    const Orlop__App *app = t->m->app;
    for (size_t i = 0; i < t->s->n_networks; i++)
        for (size_t k = 0; k < app->n_networks; k++)
            if (app->networks[k]->external &&
                str_eq(app->networks[k]->key, t->s->networks[i]->network))
                return true;
    return false;
}

/* Traefik's static configuration can add authentication that the labels do not show, so the user must opt in. */
static const char *reason_to_opt_in(const struct traefik *t) {
    const struct compose_project *c = t->m->c;
    if (has_traefik_service(cf_get(t->m->model, "services")) ||
        has_traefik_service(c->unselected) || has_traefik_service(c->inactive))
        return "the app runs its own Traefik";
    return is_on_external_network(t) ? "a Traefik on its external network may serve them" : NULL;
}

void cf_m_traefik(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service,
                  const struct cf_node *asked) {
    struct traefik t = {.m = m, .s = s, .requested = asked != NULL};
    traefik_read_labels(m->c, service, &t.labels);
    if ((!asked && !t.labels.n) || traefik_is_false(cf_get(t.labels.other, "enable"))) return;
    const char *reason = asked ? NULL : reason_to_opt_in(&t);
    if (reason)
        t.error = cf_printf(m->c,
                            "%s; set `x-orlop: {route: traefik}` to have Orlop serve them, or "
                            "`x-orlop: {route: none}` to leave them to Traefik",
                            reason);
    else
        convert_labels(&t);
    if (!t.error) return;
    s->n_routes = 0;
    if (asked)
        cf_issue(m->c, t.error_at ? t.error_at : asked, "unsupported", "%s", t.error);
    else
        s->unread_labels = cf_m_text(m, t.error);
    if (!asked && !reason)
        cf_warn(m->c, t.error_at ? t.error_at : service, "traefik", "no route: %s", t.error);
}
