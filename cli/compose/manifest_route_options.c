// SPDX-License-Identifier: Apache-2.0
#include "manifest_route_options.h"

#include <strings.h>

#include "proto/validate/route.h"
#include "proto/validate/route_options.h"
#include "proto/validate/route_regex.h"

char *cf_m_route_secret(struct cf_manifest *m, const struct cf_node *name) {
    if (name && !cf_get(cf_get(m->model, "secrets"), name->s))
        cf_issue(m->c, name, "undefined-secret", "the route refers to undefined secret %.100s",
                 name->s);
    return cf_m_text(m, name ? name->s : NULL);
}

static bool get_bool_default_true(const struct cf_node *map, const char *key) {
    return !cf_get(map, key) || cf_get_bool(map, key);
}

static Orlop__RouteMaintenance *load_maintenance(struct cf_manifest *m,
                                                 const struct cf_node *route) {
    const char *page = cf_get_str(route, "maintenance_page");
    if (page && !strpbrk(page, "< \n") && (strchr(page, '/') || strstr(page, ".htm")))
        cf_issue(m->c, cf_get(route, "maintenance_page"), "value",
                 "`maintenance_page` takes the HTML itself, not a file name or URL");
    if (!cf_get_bool(route, "maintenance")) return NULL;
    Orlop__RouteMaintenance *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_maintenance__init(ret);
    ret->page = cf_m_text(m, page);
    cf_m_texts(m, cf_get(route, "maintenance_allow"), &ret->allow, &ret->n_allow);
    return ret;
}

static Orlop__RouteRateLimit *load_rate_limit(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    Orlop__RouteRateLimit *ret = cf_m_alloc(m, sizeof *ret);
    const struct cf_node *burst = cf_get(n, "burst");
    uint64_t period_ms = cf_get(n, "period") ? cf_m_ms(m, n, "period") : 1000;
    orlop__route_rate_limit__init(ret);
    ret->requests = (uint32_t) cf_m_amount(m, cf_get(n, "requests"), "requests", UINT32_MAX);
    ret->period_ms = period_ms < UINT32_MAX ? (uint32_t) period_ms : UINT32_MAX;
    ret->burst = burst ? (uint32_t) cf_m_amount(m, burst, "burst", UINT32_MAX) : ret->requests;
    return ret;
}

static Orlop__RouteRedirect *load_redirect(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    Orlop__RouteRedirect *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_redirect__init(ret);
    ret->to = cf_m_text(m, cf_get_str(n, "to"));
    ret->keep_path = get_bool_default_true(n, "keep_path");
    ret->permanent = cf_get_bool(n, "permanent");
    return ret;
}

/* A route matches both schemes. A longer path is no loop if it has a route of its own. */
static bool redirects_to_itself(const Orlop__Route *r, const char *to) {
    if (str_starts(to, "http://") || str_starts(to, "https://")) {
        to = strchr(to, '/') + 2;
        if (strncasecmp(to, r->host, strlen(r->host)) != 0) return false;
        to += strlen(r->host);
    }
    if (!str_starts(to, r->path)) return false;
    to += strlen(r->path);
    return !*to || str_eq(to, "/");
}

Orlop__RouteRegexRule *cf_m_regex_rule(struct cf_manifest *m, const char *regex,
                                       const char *replacement, bool permanent) {
    Orlop__RouteRegexRule *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_regex_rule__init(ret);
    ret->regex = cf_m_text(m, regex);
    ret->replacement = cf_m_text(m, replacement);
    ret->permanent = permanent;
    return ret;
}

static void load_regex_rules(struct cf_manifest *m, const struct cf_node *list,
                             Orlop__RouteRegexRule ***rules, size_t *n) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        const struct cf_node *item = list->items[i];
        Orlop__RouteRegexRule *rule = cf_m_regex_rule(
            m, cf_get_str(item, "match"), cf_get_str(item, "to"), cf_get_bool(item, "permanent"));
        CF_M_ADD(m, *rules, *n, rule);
    }
}

/* False where a quantifier or an alternative might let REGEX match other text. */
static bool regex_requires_leading_slash(const char *regex) {
    return str_starts(regex, "^/") && !strspn(regex + strlen("^/"), "?*{") && !strchr(regex, '|');
}

/* The proxy compares origins exactly. Returns how to correct one that browsers never send, or NULL. */
static const char *origin_problem(const char *origin) {
    const char *host = strstr(origin, "://");
    if (!host) return "use SCHEME://HOST[:PORT]";
    if (strchr(host, '*')) return "use `origin_regex` instead of a wildcard";
    if (strchr(host + strlen("://"), '/')) return "remove the path or trailing slash";
    if (strncasecmp(origin, "http", strlen("http")) != 0) return NULL;
    if (strpbrk(origin, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")) return "use lower case, as browsers do";
    if (str_ends(host, str_starts(origin, "https:") ? ":443" : ":80"))
        return "omit the default port, as browsers do";
    return NULL;
}

/* Rejects the settings that no browser would accept. */
static void check_origins(struct cf_manifest *m, const struct cf_node *n,
                          const Orlop__RouteCors *c) {
    if (!c->n_origins && !c->n_origin_regexes)
        cf_issue(m->c, n, "value", "`cors` needs `origins` or `origin_regex`");
    for (size_t i = 0; i < c->n_origins; i++) {
        const char *origin = c->origins[i], *problem = origin_problem(origin);
        bool any = str_eq(origin, "*");
        if (any && c->credentials)
            cf_issue(m->c, n, "value",
                     "browsers reject `credentials` with the origin *: list the origins");
        if (!any && problem)
            cf_issue(m->c, n, "value", "invalid origin \"%.80s\": %s", origin, problem);
    }
}

/* Without anchors, an expression for example.org would also allow example.org.other.test.
 * REGEX must be valid alone, because "a)|(b" would escape from the group. */
static char *anchor_origin_regex(struct cf_manifest *m, const struct cf_node *n,
                                 const char *regex) {
    struct route_regex compiled;
    struct err why = {0};
    if (route_regex_compile(regex, "", &compiled, &why) < 0)
        cf_issue(m->c, n, "value", "%s", why.text);
    return cf_m_text(m, cf_printf(m->c, "^(?:%s)$", regex));
}

static Orlop__RouteCors *load_cors(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    Orlop__RouteCors *ret = cf_m_alloc(m, sizeof *ret);
    uint64_t max_age_s = cf_m_ms(m, n, "max_age") / 1000;
    orlop__route_cors__init(ret);
    cf_m_texts(m, cf_get(n, "origins"), &ret->origins, &ret->n_origins);
    cf_m_texts(m, cf_get(n, "origin_regex"), &ret->origin_regexes, &ret->n_origin_regexes);
    for (size_t i = 0; i < ret->n_origin_regexes; i++)
        ret->origin_regexes[i] = anchor_origin_regex(m, n, ret->origin_regexes[i]);
    cf_m_texts(m, cf_get(n, "methods"), &ret->methods, &ret->n_methods);
    cf_m_texts(m, cf_get(n, "headers"), &ret->headers, &ret->n_headers);
    cf_m_texts(m, cf_get(n, "expose_headers"), &ret->expose_headers, &ret->n_expose_headers);
    ret->credentials = cf_get_bool(n, "credentials");
    ret->max_age_s = max_age_s < UINT32_MAX ? (uint32_t) max_age_s : UINT32_MAX;
    check_origins(m, n, ret);
    return ret;
}

static Orlop__RouteBasicAuth *load_basic_auth(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    Orlop__RouteBasicAuth *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_basic_auth__init(ret);
    cf_m_texts(m, cf_get(n, "users"), &ret->users, &ret->n_users);
    ret->secret = cf_m_route_secret(m, cf_get(n, "secret"));
    ret->realm = cf_m_text(m, cf_get_str(n, "realm"));
    ret->user_header = cf_m_text(m, cf_get_str(n, "user_header"));
    return ret;
}

Orlop__RouteForwardAuth *cf_m_forward_auth(struct cf_manifest *m, const char *url) {
    if (!url || !str_starts(url, "http://")) return NULL;
    const char *authority = url + strlen("http://");
    size_t n = strcspn(authority, "/");
    char *port = cf_m_text(m, cf_strndup(m->c, authority, n));
    Orlop__RouteForwardAuth *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_forward_auth__init(ret);
    ret->service = strsep(&port, ":");
    ret->port = ROUTE_HTTP_PORT;
    ret->path = cf_m_text(m, authority[n] ? authority + n : "/");
    return !port || str_to_u32(port, UINT16_MAX, &ret->port) == 0 ? ret : NULL;
}

static Orlop__RouteForwardAuth *load_forward_auth(struct cf_manifest *m, const struct cf_node *n) {
    if (!n) return NULL;
    Orlop__RouteForwardAuth *ret = cf_m_forward_auth(m, cf_get_str(n, "url"));
    if (ret)
        cf_m_texts(m, cf_get(n, "copy_headers"), &ret->copy_headers, &ret->n_copy_headers);
    else
        cf_issue(m->c, n, "value", "`url` must have the form http://SERVICE[:PORT][/PATH]");
    return ret;
}

static Orlop__RouteSticky *default_sticky(struct cf_manifest *m, const Orlop__Route *r) {
    char key[ROUTE_KEY_MAX];
    Orlop__RouteSticky *ret = cf_m_alloc(m, sizeof *ret);
    orlop__route_sticky__init(ret);
    /* Routes of one host must not overwrite each other's cookies. */
    route_key(r, key);
    ret->cookie =
        cf_m_text(m, cf_printf(m->c, "orlop_%08x", (uint32_t) str_hash(key, strlen(key))));
    ret->secure = !r->plain && r->http != ORLOP__ROUTE__HTTP__SERVE;
    ret->http_only = true;
    ret->same_site = cf_m_text(m, "Lax");
    return ret;
}

Orlop__RouteOptions *cf_m_route_options(struct cf_manifest *m, const Orlop__Route *r,
                                        const struct cf_node *n) {
    const struct cf_node *allow = cf_get(n, "allow");
    Orlop__RouteOptions *o = cf_m_alloc(m, sizeof *o);
    orlop__route_options__init(o);
    cf_m_texts(m, allow, &o->allow, &o->n_allow);
    if (allow && !o->n_allow) cf_issue(m->c, allow, "value", "`allow` needs at least one address");
    o->maintenance = load_maintenance(m, n);
    o->rate_limit = load_rate_limit(m, cf_get(n, "rate_limit"));
    o->cors = load_cors(m, cf_get(n, "cors"));
    load_regex_rules(m, cf_get(n, "redirect_regex"), &o->redirect_rules, &o->n_redirect_rules);
    for (size_t i = 0; i < o->n_redirect_rules; i++)
        if (regex_requires_leading_slash(o->redirect_rules[i]->regex))
            cf_issue(m->c, cf_get(n, "redirect_regex"), "value",
                     "a redirect matches the whole URL: start `match` with ^https?://[^/]+/ "
                     "instead of ^/");
    o->redirect = load_redirect(m, cf_get(n, "redirect"));
    if (o->redirect && *o->redirect->to && redirects_to_itself(r, o->redirect->to))
        cf_issue(m->c, cf_get(n, "redirect"), "value", "the route redirects to itself");
    o->basic_auth = load_basic_auth(m, cf_get(n, "basic_auth"));
    o->forward_auth = load_forward_auth(m, cf_get(n, "forward_auth"));
    if (cf_get_bool(n, "strip_prefix") && *r->path)
        CF_M_ADD(m, o->strip_prefixes, o->n_strip_prefixes, r->path);
    load_regex_rules(m, cf_get(n, "rewrite_regex"), &o->rewrite_rules, &o->n_rewrite_rules);
    for (size_t i = 0; i < o->n_rewrite_rules; i++)
        if (strpbrk(o->rewrite_rules[i]->replacement, "?#"))
            cf_issue(m->c, cf_get(n, "rewrite_regex"), "value",
                     "a rewrite changes only the path, so `to` cannot contain ? or #");
    o->add_prefix = cf_m_text(m, cf_get_str(n, "add_prefix"));
    cf_m_pairs(m, cf_get(n, "request_headers"), &o->request_headers, &o->n_request_headers);
    cf_m_pairs(m, cf_get(n, "response_headers"), &o->response_headers, &o->n_response_headers);
    if (cf_get_bool(n, "sticky")) o->sticky = default_sticky(m, r);
    route_options_disable_on_old_nodes(o);
    return protobuf_c_message_get_packed_size(&o->base) ? o : NULL;
}
