// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/options.h"

#include <strings.h>

#include "proto/base/buf.h"
#include "proto/base/cidr.h"
#include "proto/codec/base64.h"
#include "proto/model/tenant.h"
#include "proto/model/view_route.h"
#include "proto/validate/route.h"
#include "proto/validate/route_options.h"
#include "proto/validate/route_regex.h"

enum { TEXT_MAX = 1 << 20, AUTH_SERVERS_MAX = 16 };

#define PUT(out, name, ...)                                                                        \
    (buf_add((out), (name), strlen(name) + 1), buf_printf((out), __VA_ARGS__), buf_putc((out), 0))

static void put_if_set(struct buf *out, const char *name, const char *value) {
    if (*value) PUT(out, name, "%s", value);
}

static void put_list(struct buf *out, const char *name, const char *const *values, size_t n) {
    for (size_t i = 0; i < n; i++) PUT(out, name, "%s", values[i]);
}

static void put_cidr_bound(struct buf *out, const struct cidr *range, bool last) {
    for (int i = 0; i < (range->v6 ? 16 : 4); i++) {
        int bits = range->prefix_len - 8 * i;
        unsigned host = bits >= 8 ? 0 : 0xffU >> (bits > 0 ? bits : 0);
        buf_printf(out, "%02X", last ? range->bytes[i] | host : range->bytes[i] & ~host);
    }
}

static void put_cidr_ranges(struct buf *out, const char *name, const char *const *ranges,
                            size_t n) {
    for (size_t i = 0; i < n; i++) {
        struct cidr range;
        buf_add(out, name, strlen(name) + 1);
        if (cidr_parse(ranges[i], &range)) {
            put_cidr_bound(out, &range, false);
            put_cidr_bound(out, &range, true);
        }
        buf_putc(out, 0);
    }
}

static void put_headers(struct buf *out, const char *name, Orlop__KeyValue *const *headers,
                        size_t n) {
    for (size_t i = 0; i < n; i++) {
        PUT(out, name, "%s", headers[i]->key);
        PUT(out, name, "%s", headers[i]->value);
    }
}

static void put_user(void *out, const char *user) {
    PUT(out, "user", "%s", user);
}

static void put_basic_auth(struct buf *out, const Orlop__RouteBasicAuth *a,
                           ProtobufCBinaryData users) {
    PUT(out, "realm", "%s", *a->realm ? a->realm : "Restricted");
    put_list(out, "user", a->users, a->n_users);
    if (*a->secret && route_parse_htpasswd(users, put_user, out, NULL) < 0) PUT(out, "closed", "1");
    if (a->remove_header) PUT(out, "remove_authorization", "1");
    put_if_set(out, "user_header", a->user_header);
}

static void put_forward_auth(struct buf *out, const Orlop__RouteForwardAuth *a,
                             const Orlop__ViewService *service) {
    char ip[STR_IPV4_MAX];
    PUT(out, "auth_path", "%s", a->path);
    PUT(out, "auth_host", "%s:%u", a->service, a->port);
    put_list(out, "auth_header", a->copy_headers, a->n_copy_headers);
    for (size_t i = 0, n = 0; service && i < service->n_endpoints; i++) {
        const Orlop__Endpoint *e = service->endpoints[i];
        if (e->serving && n++ < AUTH_SERVERS_MAX)
            PUT(out, "auth_server", "%s:%u", str_from_ipv4(e->address, ip), a->port);
    }
}

static void put_sticky_cookie(struct buf *out, const Orlop__RouteSticky *s) {
    PUT(out, "cookie", "%s", s->cookie);
    PUT(out, "cookie", "; Path=/%s%s%s%s", s->http_only ? "; HttpOnly" : "",
        s->secure ? "; Secure" : "", *s->same_site ? "; SameSite=" : "", s->same_site);
}

/* REPLACEMENT is NULL for an expression that only matches. */
static void put_regex(struct buf *out, const char *name, const char *regex,
                      const char *replacement) {
    struct route_regex compiled;
    if (route_regex_compile(regex, replacement ? replacement : "", &compiled, NULL) < 0) {
        PUT(out, "closed", "1");
        return;
    }
    PUT(out, name, "%s", compiled.program);
    if (replacement) PUT(out, name, "%s", compiled.replacement);
}

static void put_regex_options(struct buf *out, const Orlop__RouteOptions *o) {
    for (size_t i = 0; i < o->n_redirect_rules; i++) {
        const Orlop__RouteRegexRule *rule = o->redirect_rules[i];
        put_regex(out, "redirect_rule", rule->regex, rule->replacement);
        PUT(out, "redirect_rule", "%d", rule->permanent != 0);
    }
    if (o->redirects_only) PUT(out, "redirects_only", "1");
    for (size_t i = 0; i < o->n_strip_regexes; i++)
        put_regex(out, "strip_regex", o->strip_regexes[i], NULL);
    for (size_t i = 0; i < o->n_rewrite_rules; i++)
        put_regex(out, "rewrite_rule", o->rewrite_rules[i]->regex,
                  o->rewrite_rules[i]->replacement);
}

static void put_comma_separated(struct buf *out, const char *name, const char *const *values,
                                size_t n) {
    if (n) buf_add(out, name, strlen(name) + 1);
    for (size_t i = 0; i < n; i++) {
        buf_puts(out, values[i]);
        buf_putc(out, i + 1 < n ? ',' : 0);
    }
}

static void put_cors(struct buf *out, const Orlop__RouteCors *c) {
    PUT(out, "cors", "1");
    put_list(out, "origin", c->origins, c->n_origins);
    for (size_t i = 0; i < c->n_origin_regexes; i++)
        put_regex(out, "origin_regex", c->origin_regexes[i], NULL);
    put_comma_separated(out, "cors_methods", c->methods, c->n_methods);
    put_comma_separated(out, "cors_headers", c->headers, c->n_headers);
    put_comma_separated(out, "cors_expose", c->expose_headers, c->n_expose_headers);
    if (c->credentials) PUT(out, "cors_credentials", "true");
    PUT(out, "cors_max_age", "%u", c->max_age_s);
}

static void put_options(struct buf *out, const Orlop__RouteOptions *o) {
    if (route_options_disabled_reason(o)) PUT(out, "closed", "1");
    put_cidr_ranges(out, "allow", o->allow, o->n_allow);
    if (o->maintenance) {
        PUT(out, "maintenance", "%s", o->maintenance->page);
        put_cidr_ranges(out, "maintenance_allow", o->maintenance->allow, o->maintenance->n_allow);
    }
    if (o->rate_limit) {
        PUT(out, "rate_limit", "%u", o->rate_limit->requests);
        PUT(out, "rate_limit", "%u", o->rate_limit->period_ms);
        PUT(out, "rate_limit", "%u", o->rate_limit->burst);
    }
    if (o->cors) put_cors(out, o->cors);
    put_regex_options(out, o);
    if (o->redirect) {
        PUT(out, "redirect", "%s", o->redirect->to);
        if (o->redirect->keep_path) PUT(out, "keep_path", "1");
        if (o->redirect->permanent) PUT(out, "permanent", "1");
    }
    put_list(out, "strip_prefix", o->strip_prefixes, o->n_strip_prefixes);
    put_if_set(out, "add_prefix", o->add_prefix);
    put_headers(out, "request_header", o->request_headers, o->n_request_headers);
    put_headers(out, "response_header", o->response_headers, o->n_response_headers);
    if (o->sticky) put_sticky_cookie(out, o->sticky);
}

char *route_options_encode(const Orlop__Route *r, const Orlop__ViewService *s,
                           ProtobufCBinaryData users, const Orlop__ViewService *auth,
                           struct arena *a) {
    char key[ROUTE_KEY_MAX];
    struct buf text;
    buf_init(&text, TEXT_MAX);
    PUT(&text, "route", "%s", route_key(r, key));
    if (tenant_of(s->app).set) PUT(&text, "tenant", "%s", tenant_of(s->app).name);
    PUT(&text, "backend", "%s/%s:%u", s->app, s->service, r->port);
    put_options(&text, r->options);
    if (r->options->basic_auth) put_basic_auth(&text, r->options->basic_auth, users);
    if (r->options->forward_auth) put_forward_auth(&text, r->options->forward_auth, auth);
    char *ret = buf_error(&text) ? NULL : arena_alloc(a, BASE64_SIZE(text.len));
    if (ret) base64_encode(text.data, text.len, 0, ret);
    buf_fini(&text);
    return ret;
}

/* --- the authentication service -------------------------------------------------------------- */

const Orlop__RouteForwardAuth *route_options_forward_auth(const Orlop__ViewRouteName *m) {
    const Orlop__Route *r = view_route(m);
    return r && r->options ? r->options->forward_auth : NULL;
}

static bool has_name_or_alias(const Orlop__ViewService *s, const char *name) {
    for (size_t i = 0; i < s->n_aliases; i++)
        if (strcasecmp(s->aliases[i], name) == 0) return true;
    return !s->no_service_name && strcasecmp(s->service, name) == 0;
}

/* The view has an entry for each network of a service. */
static bool is_same_service(const Orlop__ViewService *a, const Orlop__ViewService *b) {
    return str_eq(a->service, b->service) && str_eq(a->app, b->app);
}

static bool is_on_network(const Orlop__ViewService *s, uint32_t network,
                          Orlop__ViewService *const *all, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (all[i]->network == network && is_same_service(all[i], s)) return true;
    return false;
}

static const Orlop__ViewService *service_entry_with_port(const Orlop__ViewService *s, uint32_t port,
                                                         Orlop__ViewService *const *all, size_t n) {
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < all[i]->n_route_ports; k++)
            if (all[i]->route_ports[k] == port && is_same_service(all[i], s)) return all[i];
    return NULL;
}

const Orlop__ViewService *route_options_find_auth_service(const Orlop__RouteForwardAuth *auth,
                                                          const Orlop__ViewService *from,
                                                          Orlop__ViewService *const *all,
                                                          size_t n) {
    const Orlop__ViewService *found = NULL;
    bool ambiguous = false;
    for (size_t i = 0; i < n; i++) {
        if (!tenant_same(from->app, all[i]->app) || !has_name_or_alias(all[i], auth->service) ||
            !is_on_network(from, all[i]->network, all, n))
            continue;
        const Orlop__ViewService *entry = service_entry_with_port(all[i], auth->port, all, n);
        if (!entry) continue;
        if (str_eq(entry->app, from->app)) return entry;
        ambiguous |= found && found != entry;
        found = entry;
    }
    return ambiguous ? NULL : found;
}

bool route_options_may_authenticate(const Orlop__ViewService *s, Orlop__ViewService *const *all,
                                    size_t n) {
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < all[i]->n_routes; k++) {
            const Orlop__RouteForwardAuth *auth = route_options_forward_auth(all[i]->routes[k]);
            if (auth && has_name_or_alias(s, auth->service)) return true;
        }
    return false;
}
