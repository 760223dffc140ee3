// SPDX-License-Identifier: Apache-2.0
#include "hosts.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/state/previews.h"

enum { LABEL_MAX = 63, HASH_DIGITS = 6 };

/* App names may contain underscores, which host names may not. */
static char *replace_underscores(char *host) {
    for (char *c = host; (c = strchr(c, '_'));) *c = '-';
    return host;
}

char *preview_main_host(const char *app, const char *domain, char ret[static PREVIEW_HOST_MAX]) {
    snprintf(ret, PREVIEW_HOST_MAX, "%s.%s", app, domain);
    return replace_underscores(ret);
}

static bool other_host_has_first_label(const Orlop__App *manifest, const char *host) {
    const size_t len = strcspn(host, ".");
    for (size_t i = 0; i < manifest->n_services; i++)
        for (size_t k = 0; k < manifest->services[i]->n_routes; k++) {
            const char *other = manifest->services[i]->routes[k]->host;
            if (!str_eq(other, host) && strncmp(other, host, len + 1) == 0) return true;
        }
    return false;
}

char *preview_further_host(const Orlop__App *manifest, const char *host, const char *domain,
                           char ret[static PREVIEW_HOST_MAX]) {
    const size_t len = strcspn(host, ".");
    const bool fits = strlen(manifest->name) + strlen("--") + len <= LABEL_MAX;
    if (fits && *host != '*' && !other_host_has_first_label(manifest, host))
        snprintf(ret, PREVIEW_HOST_MAX, "%s--%.*s.%s", manifest->name, (int) len, host, domain);
    else
        snprintf(ret, PREVIEW_HOST_MAX, "%s--%0*x.%s", manifest->name, HASH_DIGITS,
                 (unsigned) (str_hash(host, strlen(host)) % (1u << 4 * HASH_DIGITS)), domain);
    return replace_underscores(ret);
}

bool preview_owns_host(const char *app, const char *domain, const char *host) {
    char main_host[PREVIEW_HOST_MAX];
    const size_t len = strlen(app);
    const char *dot = strchr(host, '.');
    if (!dot || !str_eq(dot + 1, domain)) return false;
    if (strncmp(host, preview_main_host(app, domain, main_host), len) != 0) return false;
    return host + len == dot || str_starts(host + len, "--");
}

const char *preview_first_host(const Orlop__App *manifest) {
    const char *redirecting = NULL;
    for (size_t i = 0; i < manifest->n_services; i++)
        for (size_t k = 0; k < manifest->services[i]->n_routes; k++) {
            const Orlop__Route *r = manifest->services[i]->routes[k];
            if (!r->options || !(r->options->redirect || r->options->redirects_only))
                return r->host;
            if (!redirecting) redirecting = r->host;
        }
    return redirecting;
}

const Orlop__Route *preview_find_route(const Orlop__App *manifest, const char *host) {
    for (size_t i = 0; i < manifest->n_services; i++)
        for (size_t k = 0; k < manifest->services[i]->n_routes; k++)
            if (str_eq(manifest->services[i]->routes[k]->host, host))
                return manifest->services[i]->routes[k];
    return NULL;
}

const char *previews_url(const struct state *s, const char *app, char ret[static PREVIEW_URL_MAX]) {
    char main_host[PREVIEW_HOST_MAX];
    const Orlop__Preview *m = state_preview(s, app);
    const Orlop__PreviewSettings *settings = m ? state_preview_settings(s, m->original) : NULL;
    const struct app *a = settings ? state_app(s, app) : NULL;
    const char *first = a && !a->removing ? preview_first_host(a->spec->app) : NULL;
    *ret = '\0';
    if (!first) return ret;

    const Orlop__Route *r =
        preview_find_route(a->spec->app, preview_main_host(app, settings->domain, main_host));
    if (!r) r = preview_find_route(a->spec->app, first);

    const Orlop__Routing *routing = ingress_settings(s)->routing;
    const uint32_t port = r->plain ? routing->http_port : routing->https_port;
    const char *scheme = r->plain ? "http" : "https";
    if (port == (r->plain ? ROUTE_HTTP_PORT : ROUTE_HTTPS_PORT))
        snprintf(ret, PREVIEW_URL_MAX, "%s://%s", scheme, r->host);
    else
        snprintf(ret, PREVIEW_URL_MAX, "%s://%s:%u", scheme, r->host, port);
    return ret;
}
