// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/table.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "agent/ingress/options.h"
#include "agent/traffic/weights.h"
#include "proto/ipc/acme.h"
#include "proto/model/view_route.h"
#include "proto/validate/route_options.h"

enum { TABLE_BUDGET = 256 << 20 };

const char *const table_map_names[TABLE_MAPS] = {"data", "challenges", "trusted_proxies",
                                                 "proxy_protocol"};

static const Orlop__Route *route_version_for_endpoint(const Orlop__ViewRouteName *m,
                                                      uint32_t address) {
    for (size_t i = 0; m->older && i < m->n_olders; i++)
        if (m->olders[i] == address) return m->older;
    return view_route(m);
}

static const char *plain_http_policy(const Orlop__Route *r) {
    if (r->plain || r->http == ORLOP__ROUTE__HTTP__SERVE) return "plain";
    if (r->http == ORLOP__ROUTE__HTTP__REDIRECT_FOUND) return "found";
    return r->http == ORLOP__ROUTE__HTTP__REDIRECT_MOVED ? "moved" : "tls";
}

static void list_servers(struct table_route *r, const Orlop__ViewService *s,
                         const Orlop__ViewRouteName *m) {
    const struct weights weights = weights_compute_canary_split(s);
    char ip[STR_IPV4_MAX];
    for (size_t i = 0; i < s->n_endpoints; i++) {
        const Orlop__Endpoint *e = s->endpoints[i];
        uint32_t weight = weights_of_endpoint(&weights, e);
        if (!weight) continue;
        const Orlop__Route *how = route_version_for_endpoint(m, e->address);
        struct table_server *v = &r->servers[r->n++];
        *v = (struct table_server){.address = e->address,
                                   .port = how->port,
                                   .weight = weight,
                                   .h2c = how->h2c,
                                   .tls = how->https_backend};
        snprintf(v->name, sizeof v->name, "%s-%u-%s", str_from_ipv4(v->address, ip),
                 (uint16_t) v->port,
                 v->tls   ? "tls"
                 : v->h2c ? "h2"
                          : "h1");
    }
}

/* The cookie depends only on the server, so all proxies agree on it. */
static int table_add_sticky_cookie(struct route_table *t, struct table_server *v) {
    char key[32];
    snprintf(key, sizeof key, "cookie:%016" PRIx64, str_hash(v->name, strlen(v->name)));
    char *cookie = arena_strdup(&t->arena, key + strlen("cookie:"));
    int e = cookie ? map_set(&t->maps[TABLE_DATA], v->name, cookie) : -ENOMEM;
    return e ? e : map_set(&t->maps[TABLE_DATA], key, v->name);
}

/* Options are stored under their hash, so that one command switches a route and its options together. The hash is
 * cryptographic, or one tenant could replace the options of another. */
static int table_add_options(struct route_table *t, struct table_route *r,
                             const Orlop__ViewService *s, const Orlop__ViewRouteName *m,
                             const Orlop__ViewService *auth) {
    const Orlop__Route *route = view_route(m);
    uint64_t sum[4];
    char *text = route_options_encode(route, s, m->users, auth, &t->arena);
    if (!text || !EVP_Digest(text, strlen(text), (uint8_t *) sum, NULL, EVP_sha256(), NULL))
        return -ENOMEM;
    snprintf(r->options, sizeof r->options, "@%016" PRIx64 "%016" PRIx64, sum[0], sum[1]);
    t->has_passwords |= route->options->basic_auth != NULL;
    int e = map_set(&t->maps[TABLE_DATA], r->options, text);
    for (size_t i = 0; !e && route->options->sticky && i < r->n; i++)
        e = table_add_sticky_cookie(t, &r->servers[i]);
    return e;
}

static int table_add_route(struct route_table *t, const Orlop__ViewService *s,
                           const Orlop__ViewRouteName *m, const Orlop__ViewService *auth) {
    const Orlop__Route *route = view_route(m);
    char key[ROUTE_KEY_MAX];
    struct table_route *r = arena_alloc(&t->arena, sizeof *r);
    if (r) r->servers = arena_alloc(&t->arena, (s->n_endpoints + 1) * sizeof *r->servers);
    if (!r || !r->servers) return -ENOMEM;
    r->http = plain_http_policy(route);
    if (m->suspends) r->backend_kind |= TABLE_SUSPENDS;
    if (s->traffic && s->traffic->canary_percent) r->backend_kind |= TABLE_WEIGHTED;
    list_servers(r, s, m);
    int e = route->options ? table_add_options(t, r, s, m, auth) : 0;
    t->has_duplicates |= map_get(&t->routes, route_key(route, key)) != NULL;
    return e ? e : map_set(&t->routes, key, r);
}

/* A host has one certificate. A user-supplied one wins over ACME's, and the name breaks ties so
 * that all nodes agree. */
static int table_add_certificate(struct route_table *t, const Orlop__ViewRouteName *m) {
    const Orlop__Route *route = view_route(m);
    if (!m->pem.len) return 0;
    struct table_certificate *c = arena_alloc(&t->arena, sizeof *c);
    if (!c) return -ENOMEM;
    c->pem = m->pem;
    c->given = *route->certificate;
    snprintf(c->name, sizeof c->name, "%s_%016" PRIx64, route->host,
             str_hash(m->pem.data, m->pem.len));
    if (*c->name == '*') *c->name = '+'; /* HAProxy marks uncommitted certificates with "*" */
    const struct table_certificate *o = map_get(&t->certificates, route->host);
    if (o && (o->given != c->given ? o->given : strcmp(o->name, c->name) < 0)) return 0;
    return map_set(&t->certificates, route->host, c);
}

static int table_add_cidr_ranges(struct map *map, const char *const *ranges, size_t n) {
    static char yes[] = "1";
    int e = 0;
    if (route_check_ip_ranges(ranges, n, NULL) < 0) return 0;
    for (size_t i = 0; !e && i < n; i++) e = map_set(map, ranges[i], yes);
    return e;
}

static int table_add_settings(struct route_table *t, const Orlop__ViewProxy *p) {
    const char *token = p->challenge_token;
    char path[256];
    int e = table_add_cidr_ranges(&t->maps[TABLE_TRUSTED_PROXIES], p->trusted_proxies,
                                  p->n_trusted_proxies);
    if (!e)
        e = table_add_cidr_ranges(&t->maps[TABLE_PROXY_PROTOCOL], p->proxy_protocol,
                                  p->n_proxy_protocol);
    if (e || !acme_is_token(p->thumbprint) || (*token && !acme_is_token(token))) return e;
    snprintf(path, sizeof path, TABLE_CHALLENGE_PATH "%s%s", token, *token ? "/" : "");
    return map_set(&t->maps[TABLE_CHALLENGES], path, str_writable(p->thumbprint));
}

static int table_add_service(struct route_table *t, const Orlop__ViewService *s,
                             Orlop__ViewService *const *all, size_t n) {
    int e = 0;
    /* An invalid route comes from a newer scheduler. Skipping only it would expose its path through the others. */
    for (size_t i = 0; i < s->n_routes; i++) {
        const Orlop__Route *r = view_route(s->routes[i]);
        if (!r || route_check(r, NULL) < 0) return 0;
    }
    for (size_t i = 0; !e && i < s->n_routes; i++) {
        const Orlop__RouteForwardAuth *wanted = route_options_forward_auth(s->routes[i]);
        const Orlop__ViewService *auth =
            wanted ? route_options_find_auth_service(wanted, s, all, n) : NULL;
        e = table_add_route(t, s, s->routes[i], auth);
        if (!e) e = table_add_certificate(t, s->routes[i]);
    }
    return e;
}

int table_make_part(struct route_table *ret, Orlop__ViewService *const *part, size_t n_part,
                    Orlop__ViewService *const *all, size_t n) {
    int e = 0;
    *ret = (struct route_table){0};
    arena_init(&ret->arena, TABLE_BUDGET);
    for (size_t i = 0; !e && i < n_part; i++) e = table_add_service(ret, part[i], all, n);
    return e;
}

int table_make(struct route_table *ret, Orlop__ViewService *const *services, size_t n,
               const Orlop__ViewProxy *proxy) {
    int e = table_make_part(ret, services, n, services, n);
    return e ? e : table_add_settings(ret, proxy);
}

int table_add_own_route(struct route_table *t, Orlop__ViewRouteName *m) {
    Orlop__Endpoint scheduler = ORLOP__ENDPOINT__INIT, *endpoint = &scheduler;
    scheduler.address = INADDR_LOOPBACK;
    scheduler.serving = true;

    Orlop__ViewService service = ORLOP__VIEW_SERVICE__INIT;
    service.endpoints = &endpoint;
    service.n_endpoints = 1;
    service.routes = &m;
    service.n_routes = 1;
    return table_add_service(t, &service, NULL, 0);
}

static bool routes_equal_except_servers(const void *a, const void *b) {
    const struct table_route *x = a, *y = b;
    return str_eq(x->http, y->http) && str_eq(x->options, y->options) &&
           x->backend_kind == y->backend_kind;
}

static bool certificates_equal(const void *a, const void *b) {
    const struct table_certificate *x = a, *y = b;
    return str_eq(x->name, y->name) && x->given == y->given;
}

static bool strings_equal(const void *a, const void *b) {
    return str_eq(a, b);
}

static bool maps_equal(const struct map *a, const struct map *b,
                       bool (*values_equal)(const void *a, const void *b)) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(a, &i, &key, &value);) {
        const void *other = map_get(b, key);
        if (!other || !values_equal(value, other)) return false;
    }
    return map_len(a) == map_len(b);
}

bool table_equal_except_servers(const struct route_table *a, const struct route_table *b) {
    for (size_t i = 0; i < TABLE_MAPS; i++)
        if (!maps_equal(&a->maps[i], &b->maps[i], strings_equal)) return false;
    return maps_equal(&a->routes, &b->routes, routes_equal_except_servers) &&
           maps_equal(&a->certificates, &b->certificates, certificates_equal);
}

void table_fini(struct route_table *t) {
    for (size_t i = 0; i < TABLE_MAPS; i++) map_fini(&t->maps[i]);
    map_fini(&t->routes);
    map_fini(&t->certificates);
    arena_fini(&t->arena);
}
