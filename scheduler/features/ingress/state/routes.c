// SPDX-License-Identifier: Apache-2.0
#include "routes.h"

#include <errno.h>

#include "proto/validate/route.h"
#include "proto/validate/route_options.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/changes.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/shares.h"

const struct spec_service *routes_active_definition(const struct service *svc) {
    if (svc->removed || svc->oneoff || svc->app->removing) return NULL;
    return state_def_in(svc->app->spec, svc);
}

bool routes_tenant_may_use_host(const struct state *s, const char *tenant, const char *host) {
    const Orlop__Tenant *t = *tenant ? state_tenant(s, tenant) : NULL;
    for (size_t i = 0; t && i < t->n_hosts; i++)
        if (route_matches_pattern(host, t->hosts[i])) return true;
    return !*tenant;
}

int routes_pem_from_secrets(const struct spec *p, const Orlop__Route *r, struct arena *a,
                            ProtobufCBinaryData *ret, struct err *why) {
    *ret = (ProtobufCBinaryData){0};
    if (!*r->certificate) return 0;
    const Orlop__Content *cert = spec_secret(p, r->certificate), *key = spec_secret(p, r->key);
    if (!cert || !key)
        return err_say(why, -ENOENT, "there is no secret %.100s", cert ? r->key : r->certificate);
    size_t first = cert->data.len, second = key == cert ? 0 : key->data.len;
    /* Also checked when building a node's view: two separately admitted requests can combine to
     * point a route at an unchecked secret. */
    if (first + 1 + second > ROUTE_PEM_MAX)
        return err_say(why, -EINVAL, "certificates and key have more than %d KiB",
                       ROUTE_PEM_MAX >> 10);
    uint8_t *both = arena_alloc(a, first + 1 + second);
    if (!both) return -ENOMEM;
    if (first) memcpy(both, cert->data.data, first);
    both[first] = '\n';
    if (second) memcpy(both + first + 1, key->data.data, second);
    *ret = (ProtobufCBinaryData){first + 1 + second, both};
    return 0;
}

int routes_basic_auth_users(const struct spec *p, const Orlop__Route *r, ProtobufCBinaryData *ret,
                            struct err *why) {
    const Orlop__RouteBasicAuth *auth = r->options ? r->options->basic_auth : NULL;
    *ret = (ProtobufCBinaryData){0};
    if (!auth || !*auth->secret) return 0;
    const Orlop__Content *file = spec_secret(p, auth->secret);
    if (!file) return err_say(why, -ENOENT, "there is no secret %.100s", auth->secret);
    if (route_parse_htpasswd(file->data, NULL, NULL, why) < 0)
        return err_wrap(why, -EINVAL, "secret %.100s", auth->secret);
    *ret = file->data;
    return 0;
}

bool routes_each(const struct state *s, routes_visit fn, void *ctx) {
    map_each (const struct app, a, &s->apps) {
        for (size_t k = 0; a->spec->has_routes && !a->removing && k < a->spec->app->n_services;
             k++) {
            const Orlop__Service *def = a->spec->app->services[k];
            struct service *svc = def->n_routes ? map_get(&a->services, def->name) : NULL;
            for (size_t n = 0; svc && n < def->n_routes; n++)
                if (fn(ctx, svc, def->routes[n])) return true;
        }
    }
    return false;
}

static bool mark_routed_service_changed(void *host, struct service *svc, const Orlop__Route *r) {
    const bool may_use_wildcard = host && state_preview(svc->app->state, svc->app->name) &&
                                  route_matches_pattern(r->host, host);
    if (!host || str_eq(host, r->host) || may_use_wildcard)
        state__touch_service(svc->app->state, svc);
    return false;
}

void routes_mark_services_changed(struct state *s, const char *host) {
    (void) routes_each(s, mark_routed_service_changed, (void *) (uintptr_t) host);
}

/* --- a new revision -------------------------------------------------------------------------- */

struct claims {
    const struct state *s;
    const struct app *app; /* the app being updated; its old routes do not conflict */
    const struct spec *spec;
    struct map taken; /* route_key -> the full name of its app */
    size_t n, of_tenants, of_tenant;
};

static int add_claim(struct claims *c, const char *tenant, const char *app, const Orlop__Route *r) {
    char key[ROUTE_KEY_MAX];
    c->n++;
    c->of_tenants += *tenant != 0;
    c->of_tenant += *tenant && str_eq(tenant, c->spec->app->tenant);
    return map_set(&c->taken, route_key(r, key), (void *) (uintptr_t) app);
}

static int claim_manifest_routes(struct claims *c, const struct app *a, const struct spec *p) {
    char key[ROUTE_KEY_MAX];
    for (size_t i = 0; p->has_routes && i < p->app->n_services; i++) {
        const Orlop__Service *def = p->app->services[i];
        for (size_t k = 0; k < def->n_routes; k++) {
            const bool is_counted =
                p != a->spec && map_get(&c->taken, route_key(def->routes[k], key));
            if (!is_counted && add_claim(c, p->app->tenant, a->name, def->routes[k]) < 0)
                return -ENOMEM;
        }
    }
    return 0;
}

static int claim_routes_of_other_apps(struct claims *c) {
    map_each (const struct app, a, &c->s->apps) {
        const struct spec *p;
        for (size_t k = 0; a != c->app && !a->removing && (p = release_claim(a, k)); k++)
            if (claim_manifest_routes(c, a, p) < 0) return -ENOMEM;
    }
    return 0;
}

size_t routes_max(const struct state *s) {
    return s->rules < RULES_LARGER_LIMITS ? ROUTES_MAX_BEFORE : ROUTES_MAX;
}

static int check_route_limits(const struct claims *c, size_t more, struct err *why) {
    const char *tenant = c->spec->app->tenant;
    if (*tenant && c->of_tenant + more > ROUTES_OF_TENANT_MAX)
        return err_say(why, -EDQUOT, "a tenant has at most %d routes", ROUTES_OF_TENANT_MAX);
    if (*tenant && c->of_tenants + more > shares_all(routes_max(c->s)))
        return err_say(why, -ENOSPC, "there is no more room for routes of tenants");
    if (c->n + more <= routes_max(c->s)) return 0;
    return err_say(why, -ENOSPC, "a cluster has at most %zu routes", routes_max(c->s));
}

static int check_route_is_available(const struct claims *c, const Orlop__Service *d, size_t at,
                                    struct err *why) {
    const Orlop__Route *r = d->routes[at];
    const Orlop__App *app = c->spec->app;
    char key[ROUTE_KEY_MAX];
    if (!routes_tenant_may_use_host(c->s, app->tenant, r->host))
        return err_say(why, -EPERM,
                       "tenant %s must not have the host %.100s: it is given by `orlop tenant "
                       "update --host`",
                       app->tenant, r->host);
    const char *holder = map_get(&c->taken, route_key(r, key));
    for (size_t i = 0; i < at; i++)
        if (route_same_place(r, d->routes[i])) holder = app->name;
    if (!holder) return 0;
    if (holder == app->name)
        return err_say(why, -EEXIST, "the app has the route %.100s%.60s twice", r->host, r->path);
    if (*app->tenant && !tenant_same(holder, tenant_full(app->tenant, "", key)))
        return err_say(why, -EADDRINUSE, "the route %.100s%.60s is taken", r->host, r->path);
    return err_say(why, -EADDRINUSE, "the route %.100s%.60s is that of app %s", r->host, r->path,
                   *app->tenant ? tenant_bare(holder) : holder);
}

static int claim_service_routes(struct claims *c, const Orlop__Service *d, bool asked,
                                struct err *why) {
    const Orlop__App *app = c->spec->app;
    int e = check_route_limits(c, d->n_routes, why);
    for (size_t i = 0; !e && i < d->n_routes; i++) e = check_route_is_available(c, d, i, why);
    for (size_t i = 0; !e && asked && i < d->n_routes; i++)
        e = routes_basic_auth_users(c->spec, d->routes[i], &(ProtobufCBinaryData){0}, why);
    for (size_t i = 0; !e && i < d->n_routes; i++)
        e = add_claim(c, app->tenant, app->name, d->routes[i]);
    return e;
}

/* Claims either the routes from Traefik labels or the explicit ones, as OF_LABELS selects. */
static int claim_routes_of_kind(struct claims *c, struct spec *p, bool of_labels, bool asked,
                                struct err *why) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        Orlop__Service *d = p->app->services[i];
        struct err fault = {0};
        if (!d->n_routes || !d->routes[0]->of_labels == of_labels) continue;
        int e = claim_service_routes(c, d, asked, &fault);
        if (e == -ENOMEM) return e;
        if (e < 0 && !of_labels) return err_say(why, e, "service %s: %s", d->name, fault.text);
        if (e < 0) d->n_routes = 0;
        if (e < 0 && !(d->unread_labels = arena_strdup(&p->arena, fault.text))) return -ENOMEM;
    }
    return 0;
}

int routes_claim_for_revision(const struct state *s, const struct app *a, struct spec *p,
                              bool asked, struct err *why) {
    struct claims c = {.s = s, .app = a, .spec = p};
    bool any = false;
    for (size_t i = 0; i < p->app->n_services; i++) any |= p->app->services[i]->n_routes > 0;
    if (!any || s->rules < RULES_ROUTES) return 0;
    int e = claim_routes_of_other_apps(&c);
    if (!e) e = claim_routes_of_kind(&c, p, false, asked, why);
    if (!e) e = claim_routes_of_kind(&c, p, true, asked, why);
    map_fini(&c.taken);
    return e;
}
