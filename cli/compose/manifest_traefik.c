// SPDX-License-Identifier: Apache-2.0
/* Converts Traefik labels to routes, all or nothing per service: a skipped router might protect a path. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#include "manifest.h"
#include "traefik_rule.h"

struct traefik {
    struct cf_manifest *m;
    Orlop__Service *s;
    struct cf_node *labels; /* in lower case, without "traefik." */
    const struct cf_node *wrong_at;
    const char *wrong; /* the first thing that cannot be done */
};

printf_like(3, 4) static void traefik_fails(struct traefik *t, const struct cf_node *at,
                                            const char *fmt, ...) {
    char text[CF_PATH];
    va_list ap;
    if (t->wrong) return;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    t->wrong = cf_strdup(t->m->c, text);
    t->wrong_at = at;
}

static char *lower_copy(struct compose_project *c, const char *s) {
    char *copy = cf_strdup(c, s);
    for (char *at = copy; *at; at++) *at = (char) tolower((unsigned char) *at);
    return copy;
}

static void gather_labels(struct traefik *t, const struct cf_node *map) {
    static const char prefix[] = "traefik.";
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_entry *e = &map->entries[i];
        if (e->value->kind == CF_STR && strncasecmp(e->key, prefix, strlen(prefix)) == 0)
            cf_put(t->m->c, t->labels, lower_copy(t->m->c, e->key + strlen(prefix)), e->value);
    }
}

/* Of "http.KIND.NAME.REST": REST, and NAME. NULL: KEY is none of KIND. */
static const char *split_label(struct traefik *t, const char *key, const char *kind,
                               const char **ret_name) {
    const char *name = str_starts(key, kind) ? key + strlen(kind) : NULL;
    const char *dot = name ? strchr(name, '.') : NULL;
    if (dot) *ret_name = cf_strndup(t->m->c, name, (size_t) (dot - name));
    return dot ? dot + 1 : NULL;
}

#define ROUTERS "http.routers."
#define SERVICES "http.services."
#define MIDDLEWARES "http.middlewares."

static const struct cf_node *label_of(struct traefik *t, const char *kind, const char *name,
                                      const char *rest) {
    return cf_get(t->labels, cf_printf(t->m->c, "%s%s.%s", kind, name, rest));
}

static bool says_no(const struct cf_node *n) {
    return n && (strcasecmp(n->s, "false") == 0 || strcasecmp(n->s, "f") == 0 || str_eq(n->s, "0"));
}

/* "a@docker" is "a". */
static char *own_name(struct traefik *t, const char *text, size_t n) {
    char *name = lower_copy(t->m->c, cf_strndup(t->m->c, text, n));
    if (str_ends(name, "@docker") || str_ends(name, "@swarm")) *strrchr(name, '@') = 0;
    return name;
}

/* The next of a list with commas; NULL: there is none. */
static const char *next_name(struct traefik *t, const char **list) {
    *list += strspn(*list, ", ");
    size_t n = strcspn(*list, ", ");
    *list += n;
    return n ? own_name(t, *list - n, n) : NULL;
}

/* --- what each label is ---------------------------------------------------------------------- */

static bool is_known_label(struct traefik *t, const struct cf_entry *e) {
    static const char *const general[] = {"enable", "docker.network", "swarm.network", NULL};
    static const char *const of_router[] = {"rule", "entrypoints",      "service", "middlewares",
                                            "tls",  "tls.certresolver", NULL};
    static const char *const of_service[] = {"loadbalancer.server.port",
                                             "loadbalancer.server.scheme", NULL};
    const char *name, *rest = split_label(t, e->key, ROUTERS, &name);
    if (rest) return cf_is_word(rest, of_router) && label_of(t, ROUTERS, name, "rule");
    if ((rest = split_label(t, e->key, SERVICES, &name)))
        return cf_is_word(rest, of_service) ||
               (str_eq(rest, "loadbalancer.passhostheader") && !says_no(e->value));
    /* A middleware does nothing until a router names it. */
    return cf_is_word(e->key, general) || str_starts(e->key, MIDDLEWARES);
}

/* --- a router -------------------------------------------------------------------------------- */

/* Other entry points may be private ones, which only Traefik's own settings tell. */
static bool enters_securely(struct traefik *t, const struct cf_node *n) {
    static const char *const plain[] = {"web", "http", NULL};
    static const char *const secure[] = {"websecure", "web-secure", "https", NULL};
    bool any = false;
    for (const char *list = n ? n->s : "", *name; (name = next_name(t, &list));) {
        any |= cf_is_word(name, secure);
        if (!cf_is_word(name, secure) && !cf_is_word(name, plain))
            traefik_fails(t, n, "the entry point %.60s is neither web nor websecure", name);
    }
    return any;
}

/* The only middleware that there is here: every route with TLS has it. */
static bool is_sent_to_https(struct traefik *t, const struct cf_node *n) {
    bool any = false;
    for (const char *list = n ? n->s : "", *name; (name = next_name(t, &list)); any = true) {
        const struct cf_node *to = label_of(t, MIDDLEWARES, name, "redirectscheme.scheme");
        if (!to || !str_eq(to->s, "https"))
            traefik_fails(
                t, n,
                "Orlop does not support middlewares, and will not serve the route without %.60s",
                name);
    }
    return any;
}

/* The one that the router names, or the only one that there is; "": there is none. */
static const char *service_of_router(struct traefik *t, const char *router) {
    const struct cf_node *named = label_of(t, ROUTERS, router, "service");
    const char *wanted = named ? own_name(t, named->s, strlen(named->s)) : NULL, *found = "", *name;
    for (uint32_t i = 0; i < t->labels->n; i++) {
        if (!split_label(t, t->labels->entries[i].key, SERVICES, &name)) continue;
        if (wanted && !str_eq(name, wanted)) continue;
        if (*found && !str_eq(found, name))
            traefik_fails(t, t->labels->entries[i].value,
                          "router %.60s names no service, and there are several", router);
        found = name;
    }
    if (wanted && !*found)
        traefik_fails(t, named, "router %.60s leads to %.60s, which these labels do not define",
                      router, wanted);
    return found;
}

static void read_target(struct traefik *t, const char *router, Orlop__Route *r) {
    const char *service = service_of_router(t, router);
    const struct cf_node *port = label_of(t, SERVICES, service, "loadbalancer.server.port");
    const struct cf_node *scheme = label_of(t, SERVICES, service, "loadbalancer.server.scheme");
    r->port = port ? 0 : cf_m_default_port(t->s);
    if (port && str_to_u32(port->s, UINT16_MAX, &r->port) < 0)
        traefik_fails(t, port, "invalid port \"%.40s\"", port->s);
    if (!port && !r->port)
        traefik_fails(t, NULL, "it has several ports, and no label loadbalancer.server.port");
    r->h2c = scheme && str_eq(scheme->s, "h2c");
    if (scheme && !r->h2c && !str_eq(scheme->s, "http"))
        traefik_fails(t, scheme, "the backend scheme must be http or h2c, not %.40s", scheme->s);
}

/* Two routers for one place, as for HTTP and for HTTPS, are one route. */
static void add_label_route(struct traefik *t, const struct cf_node *rule, Orlop__Route *r) {
    struct err err;
    if (route_check(r, &err) < 0) traefik_fails(t, rule, "%s", err.text);
    for (size_t i = 0; i < t->s->n_routes; i++) {
        Orlop__Route *o = t->s->routes[i];
        if (!route_same_place(o, r)) continue;
        if (o->port != r->port || o->h2c != r->h2c)
            traefik_fails(t, rule, "two routers lead %.100s to different ports", r->host);
        o->plain = o->plain && r->plain;
        return;
    }
    if (t->s->n_routes == ROUTES_OF_SERVICE_MAX)
        traefik_fails(t, rule, "a service has at most %d routes", ROUTES_OF_SERVICE_MAX);
    CF_M_ADD(t->m, t->s->routes, t->s->n_routes, r);
}

static void read_router(struct traefik *t, const char *name, const struct cf_node *rule) {
    const struct cf_node *tls = label_of(t, ROUTERS, name, "tls");
    struct traefik_matches places;
    Orlop__Route how = ORLOP__ROUTE__INIT;
    const char *wrong = traefik_rule(t->m->c, rule->s, &places);
    if (wrong) traefik_fails(t, rule, "the rule of router %.60s %s", name, wrong);
    bool secure = (tls && !says_no(tls)) || label_of(t, ROUTERS, name, "tls.certresolver");
    secure |= enters_securely(t, label_of(t, ROUTERS, name, "entrypoints"));
    secure |= is_sent_to_https(t, label_of(t, ROUTERS, name, "middlewares"));
    read_target(t, name, &how);
    for (size_t i = 0; i < places.n && !t->wrong; i++) {
        Orlop__Route *r = cf_m_route(t->m, places.v[i].host, places.v[i].path);
        r->port = how.port;
        r->h2c = how.h2c;
        r->plain = !secure;
        r->of_labels = true;
        add_label_route(t, rule, r);
    }
}

static void read_labels(struct traefik *t) {
    struct err err;
    for (uint32_t i = 0; i < t->labels->n && !t->wrong; i++) {
        const struct cf_entry *e = &t->labels->entries[i];
        const char *name, *rest = split_label(t, e->key, ROUTERS, &name);
        if (!is_known_label(t, e))
            traefik_fails(t, e->value, "traefik.%.150s is not supported", e->key);
        else if (rest && str_eq(rest, "rule"))
            read_router(t, name, e->value);
    }
    if (t->s->n_routes && route_check_target(t->m->app, t->s, &err) < 0)
        traefik_fails(t, NULL, "%s", err.text);
}

/* --- whose labels they are ------------------------------------------------------------------- */

static bool has_traefik(const struct cf_node *services) {
    for (uint32_t i = 0; services && i < services->n; i++) {
        const char *image = cf_get_str(services->entries[i].value, "image");
        const char *last = image && strrchr(image, '/') ? strrchr(image, '/') + 1 : image;
        if (str_eq(services->entries[i].key, "traefik") ||
            (last && str_starts(last, "traefik") && strchr(":@", last[strlen("traefik")])))
            return true;
    }
    return false;
}

/* By such a network the Traefik of another app comes, which may guard more than labels say. */
static bool is_on_shared_network(const struct traefik *t) {
    const Orlop__App *app = t->m->app;
    for (size_t i = 0; i < t->s->n_networks; i++)
        for (size_t k = 0; k < app->n_networks; k++)
            if (app->networks[k]->external &&
                str_eq(app->networks[k]->key, t->s->networks[i]->network))
                return true;
    return false;
}

static bool are_for_a_traefik(const struct traefik *t) {
    const struct compose_project *c = t->m->c;
    return is_on_shared_network(t) || has_traefik(cf_get(t->m->model, "services")) ||
           has_traefik(c->unselected) || has_traefik(c->inactive);
}

void cf_m_traefik(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service,
                  const struct cf_node *asked) {
    struct traefik t = {.m = m, .s = s, .labels = cf_new(m->c, CF_MAP, NULL)};
    gather_labels(&t, cf_get(service, "labels"));
    gather_labels(&t, cf_get(cf_get(service, "deploy"), "labels"));
    if (!asked && (!t.labels->n || are_for_a_traefik(&t))) return;
    if (says_no(cf_get(t.labels, "enable"))) return;
    read_labels(&t);
    if (!s->n_routes) traefik_fails(&t, NULL, "no router of its labels has a rule");
    for (size_t i = 0; asked && i < s->n_routes; i++) s->routes[i]->of_labels = false;
    if (!t.wrong) return;
    s->n_routes = 0;
    if (asked)
        cf_issue(m->c, t.wrong_at ? t.wrong_at : asked, "unsupported", "%s", t.wrong);
    else
        s->unread_labels = cf_m_text(m, t.wrong);
}
