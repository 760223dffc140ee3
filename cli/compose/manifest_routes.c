// SPDX-License-Identifier: Apache-2.0
/* x-orlop.route. */
#include <ctype.h>

#include "manifest_route_options.h"
#include "proto/validate/route.h"

Orlop__Route *cf_m_route(struct cf_manifest *m, const char *host, const char *path) {
    Orlop__Route *r = cf_m_alloc(m, sizeof *r);
    orlop__route__init(r);
    r->host = cf_m_text(m, host);
    r->path = cf_m_text(m, path);
    for (char *at = str_writable(r->host); *at; at++) *at = (char) tolower((unsigned char) *at);
    if (str_ends(r->path, "/")) str_writable(r->path)[strlen(r->path) - 1] = 0;
    return r;
}

uint32_t cf_m_default_port(const Orlop__Service *s) {
    uint32_t only = 0;
    for (size_t i = 0; i < s->n_expose + s->n_ports; i++) {
        const Orlop__Port *p = i < s->n_expose ? NULL : s->ports[i - s->n_expose];
        uint32_t port = p ? p->target : s->expose[i]->port;
        if ((p ? p->protocol : s->expose[i]->protocol) == ORLOP__PORT__PROTOCOL__UDP) continue;
        if (only && only != port) return 0;
        only = port;
    }
    return only ? only : ROUTE_HTTP_PORT;
}

/* "[http://]host[/path]" */
static Orlop__Route *parse_short_syntax_route(struct cf_manifest *m, const char *text) {
    bool plain = str_starts(text, "http://");
    if (plain || str_starts(text, "https://")) text = strchr(text, ':') + strlen("://");
    size_t n = strcspn(text, "/");
    Orlop__Route *r = cf_m_route(m, cf_strndup(m->c, text, n), text + n);
    r->plain = plain;
    return r;
}

static uint32_t load_error_threshold(struct cf_manifest *m, const struct cf_node *n) {
    uint32_t percent = 0;
    if (!n) return 0;
    if (!str_ends(n->s, "%") ||
        str_to_u32(cf_strndup(m->c, n->s, strlen(n->s) - 1), 100, &percent) < 0 || !percent)
        cf_issue(m->c, n, "value",
                 "invalid error_threshold \"%.40s\": use a whole percentage from 1%% to 100%%",
                 n->s);
    return percent;
}

static Orlop__Route *parse_long_syntax_route(struct cf_manifest *m, const struct cf_node *n) {
    const char *protocol = cf_get_str(n, "protocol");
    Orlop__Route *r = cf_m_route(m, cf_get_str(n, "host"), cf_get_str(n, "path"));
    r->port = (uint32_t) cf_m_amount(m, cf_get(n, "port"), "port", UINT16_MAX);
    r->plain = cf_get(n, "tls") && !cf_get_bool(n, "tls");
    r->h2c = protocol && str_eq(protocol, "h2c");
    r->certificate = cf_m_route_secret(m, cf_get(n, "certificate"));
    r->key = cf_m_route_secret(m, cf_get(n, "key"));
    r->https_backend = protocol && str_eq(protocol, "https");
    if (!r->plain && cf_get(n, "https_redirect") && !cf_get_bool(n, "https_redirect"))
        r->http = ORLOP__ROUTE__HTTP__SERVE;
    r->error_threshold = load_error_threshold(m, cf_get(n, "error_threshold"));
    r->options = cf_m_route_options(m, r, n);
    return r;
}

static void add_explicit_route(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    Orlop__Route *r =
        n->kind == CF_STR ? parse_short_syntax_route(m, n->s) : parse_long_syntax_route(m, n);
    struct err err;
    if (!cf_get(n, "port")) r->port = cf_m_default_port(s);
    if (!r->port && !cf_get(n, "port"))
        cf_issue(m->c, n, "required",
                 "the service has several ports: choose one, as in {host: %.100s, port: 8080}",
                 r->host);
    else if (route_check(r, &err) < 0)
        cf_issue(m->c, n, "value", "%s", err.text);
    CF_M_ADD(m, s->routes, s->n_routes, r);
}

/* Whether another explicit route of APP already has R's host and path. */
static bool is_route_taken(const Orlop__App *app, const Orlop__Route *r) {
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_routes; k++) {
            const Orlop__Route *o = app->services[i]->routes[k];
            if (o != r && !o->of_labels && route_same_place(o, r)) return true;
        }
    return false;
}

void cf_m_routes(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *n = cf_get(cf_get(service, "x-orlop"), "route");
    struct err err;
    bool word = cf_is(n, CF_STR), many = cf_is(n, CF_SEQ);
    if (word && str_eq(n->s, "none")) return;
    if (!n || (word && str_eq(n->s, "traefik"))) {
        cf_m_traefik(m, s, service, n);
        return;
    }
    if (route_check_service_is_routable(m->app, s, &err) < 0)
        cf_issue(m->c, n, "conflict", "%s", err.text);
    if (many && n->n > ROUTES_OF_SERVICE_MAX) {
        cf_issue(m->c, n, "range", "a service has at most %d routes", ROUTES_OF_SERVICE_MAX);
        return;
    }
    for (uint32_t i = 0; i < (many ? n->n : 1); i++) {
        add_explicit_route(m, s, many ? n->items[i] : n);
        if (is_route_taken(m->app, s->routes[i]))
            cf_issue(m->c, many ? n->items[i] : n, "conflict", "the app has this route already");
    }
}
