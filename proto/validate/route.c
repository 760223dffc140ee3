// SPDX-License-Identifier: Apache-2.0
#include "route.h"

#include <errno.h>
#include <stdio.h>

#include "check_service.h"
#include "proto/model/check_bounds.h"
#include "route_options.h"

#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

int route_check_host(const char *host, struct err *err) {
    bool good = strlen(host) <= ROUTE_HOST_MAX;
    for (const char *at = host; good; at++) {
        size_t n = strspn(at, LOWER_AND_DIGITS "-");
        good = n && n <= CHECK_HOSTNAME_MAX && at[0] != '-' && at[n - 1] != '-';
        at += n;
        if (good && !*at) return 0;
        good = good && *at == '.';
    }
    return err_say(
        err, -EINVAL,
        "invalid host name \"%.80s\": use letters, digits and - between dots, without a port",
        host);
}

int route_check_path(const char *path, struct err *err) {
    size_t n = strspn(path, LOWER_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ/._~@+=-");
    if (!*path ||
        (!path[n] && n <= ROUTE_PATH_MAX && path[n - 1] != '/' && check_is_abs_path(path)))
        return 0;
    return err_say(err, -EINVAL,
                   "invalid route path \"%.80s\": use a path such as /api, with at most %d "
                   "letters, digits and /._~@+=-, without .. or //",
                   path, ROUTE_PATH_MAX);
}

int route_check_host_pattern(const char *pattern, struct err *err) {
    return route_check_host(str_starts(pattern, "*.") ? pattern + 2 : pattern, err);
}

bool route_matches_pattern(const char *host, const char *pattern) {
    return str_starts(pattern, "*.") ? str_ends(host, pattern + 1) : str_eq(host, pattern);
}

static int check_matched_path(const Orlop__Route *r, struct err *err) {
    char path[ROUTE_PATH_MAX + 1];
    size_t n = strlen(r->path);
    if (!n && r->match != ORLOP__ROUTE__MATCH__SEGMENTS)
        return err_say(err, -EINVAL, "an exact or prefix match needs a path");
    if (r->match != ORLOP__ROUTE__MATCH__EXACT || n > ROUTE_PATH_MAX || r->path[n - 1] != '/')
        return route_check_path(r->path, err);
    snprintf(path, sizeof path, "%.*s", (int) n - 1, r->path);
    return route_check_path(path, err);
}

int route_check(const Orlop__Route *r, struct err *err) {
    if ((unsigned) r->match > ORLOP__ROUTE__MATCH__EXACT ||
        (unsigned) r->http > ORLOP__ROUTE__HTTP__REDIRECT_MOVED)
        return err_say(err, -EINVAL, "the route has an unknown match type or HTTP mode");
    int e = route_check_host_pattern(r->host, err);
    if (!e) e = check_matched_path(r, err);
    if (!e && r->options) e = route_options_check(r->options, err);
    if (e < 0) return e;
    if (r->h2c && r->https_backend)
        return err_say(err, -EINVAL, "a backend cannot use both h2c and HTTPS");
    if (!r->port || r->port > UINT16_MAX) return err_say(err, -EINVAL, "invalid port %u", r->port);
    if (!*r->certificate != !*r->key)
        return err_say(err, -EINVAL, "a route needs both `certificate` and `key`, or neither");
    if (*r->key && r->plain)
        return err_say(err, -EINVAL, "a route with `tls: false` takes no certificate");
    return 0;
}

static bool has_non_internal_network(const Orlop__App *a, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_networks; i++)
        for (size_t k = 0; k < a->n_networks; k++)
            if (str_eq(a->networks[k]->key, s->networks[i]->network) && !a->networks[k]->internal)
                return true;
    return false;
}

int route_check_service_is_routable(const Orlop__App *a, const Orlop__Service *s, struct err *err) {
    if (s->schedule) return err_say(err, -EINVAL, "a job cannot have a route");
    if (*s->network_mode || *s->network_of)
        return err_say(err, -EINVAL, "a service with `network_mode` cannot have a route");
    if (has_non_internal_network(a, s)) return 0;
    return err_say(err, -EINVAL, "a route needs a network that is not `internal`");
}

const char *route_key(const Orlop__Route *r, char buf[static ROUTE_KEY_MAX]) {
    const char *end = r->match == ORLOP__ROUTE__MATCH__EXACT    ? "/?"
                      : r->match == ORLOP__ROUTE__MATCH__PREFIX ? ""
                                                                : "/";
    snprintf(buf, ROUTE_KEY_MAX, "%s%s%s", r->host, r->path, end);
    return buf;
}

int check__routes(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    if (s->n_routes > ROUTES_OF_SERVICE_MAX)
        return err_say(err, -EINVAL, "%zu routes; at most %d", s->n_routes, ROUTES_OF_SERVICE_MAX);
    if (strlen(s->unread_labels) > CHECK_TEXT_MAX)
        return err_say(err, -EINVAL, "the list of ignored route labels is too long");
    int r = 0;
    for (size_t i = 0; !r && i < s->n_routes; i++) r = route_check(s->routes[i], err);
    /* A route from labels is dropped instead of rejected if its certificate is bad, so the
     * certificate would reach the Raft log unvalidated. */
    for (size_t i = 0; !r && i < s->n_routes; i++)
        if (s->routes[0]->of_labels && *s->routes[i]->certificate)
            r = err_say(err, -EINVAL, "a route defined by labels cannot have a certificate");
    if (r || !s->n_routes || s->oneoff || refs->kept) return r; /* one-offs are never routed */
    return route_check_service_is_routable(refs->app, s, err);
}
