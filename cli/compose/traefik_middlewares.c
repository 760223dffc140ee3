// SPDX-License-Identifier: Apache-2.0
/* Translates Traefik's middlewares to route options. Any middleware or option that is not understood closes the route,
 * because it might restrict access. */
#include "manifest_route_options.h"
#include "proto/base/mem.h"
#include "proto/base/timespan.h"
#include "traefik_labels.h"

enum { MIDDLEWARES_MAX = 32 }; /* of one router, including chains, which may form a cycle */

struct translation {
    struct cf_manifest *m;
    struct traefik_effect *effect;
    unsigned count;
};

struct middleware {
    struct translation *t;
    struct cf_manifest *m;
    Orlop__RouteOptions *options;
    const char *type;
    struct cf_node *unread; /* its labels; take_label removes them */
};

static const struct cf_node *take_label(struct middleware *w, const char *option) {
    const char *key = cf_printf(w->m->c, "%s.%s", w->type, option);
    const struct cf_node *label = cf_get(w->unread, key);
    if (label) cf_del(w->unread, key);
    return label;
}

static const char *take_text(struct middleware *w, const char *option, const char *fallback) {
    const struct cf_node *label = take_label(w, option);
    return label ? label->s : fallback;
}

static bool take_flag(struct middleware *w, const char *option) {
    return traefik_is_true(take_label(w, option));
}

static void take_list(struct middleware *w, const char *option, const char ***list, size_t *n) {
    const char *rest = take_text(w, option, NULL);
    for (const char *item; (item = traefik_next_item(w->m->c, &rest));)
        CF_M_ADD(w->m, *list, *n, cf_m_text(w->m, item));
}

static bool changes_path(const Orlop__RouteOptions *o) {
    return o->n_strip_prefixes || o->n_strip_regexes || o->n_rewrite_rules || *o->add_prefix;
}

/* --- the types: each returns NULL, or what is wrong with the middleware ---------------------- */

#define SECOND_OF_TYPE "is the router's second of its type"
#define BEFORE_PATH_CHANGES "must come before middlewares that change the path"

static const char *translate_allowlist(struct middleware *w) {
    if (w->options->n_allow) return SECOND_OF_TYPE;
    take_list(w, "sourcerange", &w->options->allow, &w->options->n_allow);
    return w->options->n_allow ? NULL : "has no sourcerange";
}

static const char *translate_basic_auth(struct middleware *w) {
    if (w->options->basic_auth) return SECOND_OF_TYPE;
    if (take_label(w, "usersfile")) return "reads a file of Traefik; list its `users` instead";
    Orlop__RouteBasicAuth *auth = w->options->basic_auth = cf_m_alloc(w->m, sizeof *auth);
    orlop__route_basic_auth__init(auth);
    take_list(w, "users", &auth->users, &auth->n_users);
    auth->realm = cf_m_text(w->m, take_text(w, "realm", "traefik"));
    auth->user_header = cf_m_text(w->m, take_text(w, "headerfield", ""));
    auth->remove_header = take_flag(w, "removeheader");
    return auth->n_users ? NULL : "has no users";
}

static const char *translate_forward_auth(struct middleware *w) {
    Orlop__RouteOptions *o = w->options;
    if (o->forward_auth) return SECOND_OF_TYPE;
    /* The proxy authenticates first, so the server would decide on another request than in Traefik. */
    if (changes_path(o) || o->n_request_headers)
        return "must come before middlewares that change the request";
    if (!(o->forward_auth = cf_m_forward_auth(w->m, take_text(w, "address", ""))))
        return "needs an address of the form http://SERVICE:PORT/PATH";
    take_list(w, "authresponseheaders", &o->forward_auth->copy_headers,
              &o->forward_auth->n_copy_headers);
    (void) take_label(w, "trustforwardheader"); /* the cluster's trusted proxy list applies */
    (void) take_label(w, "maxresponsebodysize");
    return NULL;
}

static const char *translate_rate_limit(struct middleware *w) {
    if (w->options->rate_limit) return SECOND_OF_TYPE;
    Orlop__RouteRateLimit *limit = cf_m_alloc(w->m, sizeof *limit);
    const char *period = take_text(w, "period", "1");
    int64_t ns = 0;
    orlop__route_rate_limit__init(limit);
    if (!period[strspn(period, "0123456789")]) period = cf_printf(w->m->c, "%ss", period);
    if (str_to_u32(take_text(w, "average", "0"), UINT32_MAX, &limit->requests) < 0 ||
        str_to_u32(take_text(w, "burst", "1"), UINT32_MAX, &limit->burst) < 0 ||
        timespan_parse(period, &ns, NULL) < 0 || ns < 0 || ns / 1000000 > UINT32_MAX)
        return "has an invalid average, burst or period";
    limit->period_ms = (uint32_t) (ns / 1000000);
    if (!limit->burst) limit->burst = 1;
    if (limit->requests) w->options->rate_limit = limit; /* 0 is unlimited */
    return NULL;
}

static const char *translate_redirect_scheme(struct middleware *w) {
    if (!str_eq(take_text(w, "scheme", ""), "https")) return "does not redirect to https";
    (void) take_label(w, "port"); /* the proxy knows its HTTPS port */
    w->t->effect->http = take_flag(w, "permanent") ? ORLOP__ROUTE__HTTP__REDIRECT_MOVED
                                                   : ORLOP__ROUTE__HTTP__REDIRECT_FOUND;
    return NULL;
}

static const char *translate_redirect_regex(struct middleware *w) {
    if (changes_path(w->options)) return BEFORE_PATH_CHANGES;
    Orlop__RouteRegexRule *rule =
        cf_m_regex_rule(w->m, take_text(w, "regex", ""), take_text(w, "replacement", ""),
                        take_flag(w, "permanent"));
    CF_M_ADD(w->m, w->options->redirect_rules, w->options->n_redirect_rules, rule);
    return NULL;
}

static const char *translate_strip_prefix(struct middleware *w) {
    if (w->options->n_strip_prefixes) return SECOND_OF_TYPE;
    if (changes_path(w->options)) return BEFORE_PATH_CHANGES;
    take_list(w, "prefixes", &w->options->strip_prefixes, &w->options->n_strip_prefixes);
    (void) take_label(w, "forceslash"); /* a request's path cannot be empty */
    return NULL;
}

static const char *translate_strip_prefix_regex(struct middleware *w) {
    if (changes_path(w->options)) return BEFORE_PATH_CHANGES;
    take_list(w, "regex", &w->options->strip_regexes, &w->options->n_strip_regexes);
    return NULL;
}

static const char *add_rewrite(struct middleware *w, const char *regex, const char *replacement) {
    if (*w->options->add_prefix) return "must come before addprefix";
    Orlop__RouteRegexRule *rule = cf_m_regex_rule(w->m, regex, replacement, false);
    CF_M_ADD(w->m, w->options->rewrite_rules, w->options->n_rewrite_rules, rule);
    return NULL;
}

static const char *translate_replace_path(struct middleware *w) {
    const char *path = take_text(w, "path", "");
    return strchr(path, '$') ? "has a $ in its path; write %24" : add_rewrite(w, "^.*", path);
}

static const char *translate_replace_path_regex(struct middleware *w) {
    return add_rewrite(w, take_text(w, "regex", ""), take_text(w, "replacement", ""));
}

static const char *translate_add_prefix(struct middleware *w) {
    if (*w->options->add_prefix) return SECOND_OF_TYPE;
    w->options->add_prefix = cf_m_text(w->m, take_text(w, "prefix", ""));
    return NULL;
}

/* A request passes the middlewares in order, and its response in reverse. */
static void set_header(struct middleware *w, bool request, const char *name, const char *value) {
    Orlop__KeyValue ***list =
        request ? &w->options->request_headers : &w->options->response_headers;
    size_t *n = request ? &w->options->n_request_headers : &w->options->n_response_headers;
    for (size_t i = 0; i < *n; i++) {
        cf_tick(w->m->c);
        if (!str_eq((*list)[i]->key, name)) continue;
        if (request) (*list)[i]->value = cf_m_text(w->m, value);
        return;
    }
    Orlop__KeyValue *header = cf_m_alloc(w->m, sizeof *header);
    orlop__key_value__init(header);
    header->key = cf_m_text(w->m, name);
    header->value = cf_m_text(w->m, value);
    CF_M_ADD(w->m, *list, *n, header);
}

static void take_custom_headers(struct middleware *w, bool request, const char *prefix) {
    struct cf_node *others = cf_new(w->m->c, CF_MAP, NULL);
    for (uint32_t i = 0; i < w->unread->n; i++) {
        const struct cf_entry *e = &w->unread->entries[i];
        if (str_starts(e->key, prefix))
            set_header(w, request, e->key + strlen(prefix), e->value->s);
        else
            cf_put(w->m->c, others, e->key, e->value);
    }
    w->unread = others;
}

static void take_hsts(struct middleware *w) {
    const char *seconds = take_text(w, "stsseconds", "0");
    const char *subdomains = take_flag(w, "stsincludesubdomains") ? "; includeSubDomains" : "";
    const char *preload = take_flag(w, "stspreload") ? "; preload" : "";
    (void) take_label(w, "forcestsheader"); /* always sent: browsers ignore it over HTTP */
    if (!str_eq(seconds, "0"))
        set_header(w, false, "strict-transport-security",
                   cf_printf(w->m->c, "max-age=%s%s%s", seconds, subdomains, preload));
}

static const char *take_cors(struct middleware *w) {
    Orlop__RouteCors *c = cf_m_alloc(w->m, sizeof *c);
    orlop__route_cors__init(c);
    take_list(w, "accesscontrolalloworiginlist", &c->origins, &c->n_origins);
    take_list(w, "accesscontrolalloworiginlistregex", &c->origin_regexes, &c->n_origin_regexes);
    take_list(w, "accesscontrolallowmethods", &c->methods, &c->n_methods);
    take_list(w, "accesscontrolallowheaders", &c->headers, &c->n_headers);
    take_list(w, "accesscontrolexposeheaders", &c->expose_headers, &c->n_expose_headers);
    c->credentials = take_flag(w, "accesscontrolallowcredentials");
    if (str_to_u32(take_text(w, "accesscontrolmaxage", "0"), UINT32_MAX, &c->max_age_s) < 0)
        return "has an invalid accesscontrolmaxage";
    if (!take_flag(w, "addvaryheader") && !orlop__route_cors__get_packed_size(c)) return NULL;
    if (w->options->cors) return "is the router's second with CORS options";
    w->options->cors = c;
    return NULL;
}

static const char *translate_headers(struct middleware *w) {
    static const struct {
        const char *option, *header, *if_true; /* IF_TRUE is NULL if the label has the value */
    } security[] = {
        {"customframeoptionsvalue", "x-frame-options", NULL},
        {"framedeny", "x-frame-options", "DENY"},
        {"custombrowserxssvalue", "x-xss-protection", NULL},
        {"browserxssfilter", "x-xss-protection", "1; mode=block"},
        {"contenttypenosniff", "x-content-type-options", "nosniff"},
        {"contentsecuritypolicy", "content-security-policy", NULL},
        {"contentsecuritypolicyreportonly", "content-security-policy-report-only", NULL},
        {"referrerpolicy", "referrer-policy", NULL},
        {"permissionspolicy", "permissions-policy", NULL},
    };
    take_custom_headers(w, true, "headers.customrequestheaders.");
    take_custom_headers(w, false, "headers.customresponseheaders.");
    take_hsts(w);
    for (size_t i = 0; i < array_len(security); i++) {
        const struct cf_node *label = take_label(w, security[i].option);
        const char *if_true = security[i].if_true;
        if (!label || !*label->s || (if_true && traefik_is_false(label))) continue;
        set_header(w, false, security[i].header, if_true ? if_true : label->s);
    }
    return take_cors(w);
}

static void translate_middleware_list(struct translation *t, const char *list);

static const char *translate_chain(struct middleware *w) {
    translate_middleware_list(w->t, take_text(w, "middlewares", NULL));
    return NULL;
}

/* For middlewares that affect neither access control nor what the service receives. */
static const char *ignore_middleware(struct middleware *w) {
    cf_warn_once(
        w->m->c, w->unread->entries[0].value, "traefik",
        cf_printf(w->m->c, "the route is served without Traefik's %s middleware", w->type));
    w->unread = cf_new(w->m->c, CF_MAP, NULL);
    return NULL;
}

static const struct {
    const char *type;
    const char *(*translate)(struct middleware *w);
} middleware_types[] = {
    {"addprefix", translate_add_prefix},
    {"basicauth", translate_basic_auth},
    {"buffering", ignore_middleware},
    {"chain", translate_chain},
    {"circuitbreaker", ignore_middleware},
    {"compress", ignore_middleware},
    {"forwardauth", translate_forward_auth},
    {"headers", translate_headers},
    {"ipallowlist", translate_allowlist},
    {"ipwhitelist", translate_allowlist},
    {"ratelimit", translate_rate_limit},
    {"redirectregex", translate_redirect_regex},
    {"redirectscheme", translate_redirect_scheme},
    {"replacepath", translate_replace_path},
    {"replacepathregex", translate_replace_path_regex},
    {"retry", ignore_middleware},
    {"stripprefix", translate_strip_prefix},
    {"stripprefixregex", translate_strip_prefix_regex},
};

static const char *translate_middleware(struct translation *t, const struct cf_node *labels) {
    struct compose_project *c = t->m->c;
    if (!labels) return "is not defined by the labels of this app";
    if (!labels->n) return "is defined differently by two services";
    if (++t->count > MIDDLEWARES_MAX) return "is in a cycle, or the router has too many";
    const char *first = labels->entries[0].key, *problem = NULL;
    struct middleware w = {t, t->m, &t->effect->options, cf_strndup(c, first, strcspn(first, ".")),
                           cf_copy(c, labels)};
    for (uint32_t i = 1; i < labels->n; i++)
        if (!str_starts(labels->entries[i].key, w.type)) return "has two types";
    for (size_t i = 0; i < array_len(middleware_types); i++)
        if (str_eq(w.type, middleware_types[i].type)) problem = middleware_types[i].translate(&w);
    if (problem || !w.unread->n) return problem;
    return cf_printf(c, "uses %.80s, which is not supported", w.unread->entries[0].key);
}

static void translate_middleware_list(struct translation *t, const char *list) {
    struct compose_project *c = t->m->c;
    for (const char *item; !t->effect->problem && (item = traefik_next_item(c, &list));) {
        const char *problem =
            translate_middleware(t, traefik_find_middleware(t->m, traefik_normalize_name(c, item)));
        if (problem) t->effect->problem = cf_printf(c, "middleware %.60s %s", item, problem);
    }
}

void traefik_middlewares(struct cf_manifest *m, const char *list, struct traefik_effect *ret) {
    *ret = (struct traefik_effect){.options = ORLOP__ROUTE_OPTIONS__INIT,
                                   .http = ORLOP__ROUTE__HTTP__SERVE};
    translate_middleware_list(&(struct translation){.m = m, .effect = ret}, list);
}
