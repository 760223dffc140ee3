// SPDX-License-Identifier: Apache-2.0
#include "own_hosts.h"

#include <errno.h>

#include "acme_settings.h"
#include "proto/base/str.h"
#include "proto/validate/route.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/release_claims.h"

#define OPTIONS "--api-host, --webhook-host and --sandbox-domain"

/* A route on a single name below the domain would get that sandbox's requests, with their tokens. */
static bool is_in_sandbox_domain(const Orlop__Routing *r, const char *host) {
    const char *domain = strchr(host, '.');
    return *r->sandbox_hosts && domain && str_eq(domain, r->sandbox_hosts + strlen("*"));
}

bool own_hosts_include(const Orlop__Routing *r, const char *host) {
    return *host && (str_eq(host, r->api_host) || str_eq(host, r->webhook_host) ||
                     is_in_sandbox_domain(r, host));
}

bool own_hosts_are_served_on(const struct state *s, const char *node) {
    const bool is_standalone = !s->n_members;
    return is_standalone || state_member_on(s, node);
}

int own_hosts_check(const Orlop__Routing *r, struct err *why) {
    int e = *r->api_host ? route_check_host(r->api_host, why) : 0;
    if (!e && *r->webhook_host) e = route_check_host(r->webhook_host, why);
    if (!e && *r->sandbox_hosts)
        e = str_starts(r->sandbox_hosts, "*.")
                ? route_check_host_pattern(r->sandbox_hosts, why)
                : err_say(why, -EINVAL, "`sandbox_hosts` must begin with '*.'");
    if (!e && *r->api_host && str_eq(r->api_host, r->webhook_host))
        e = err_say(why, -EINVAL, "the API host also receives webhooks; give only --api-host");
    return e;
}

/* The first of R's own hosts on which P has a route, or NULL. */
static const char *find_own_host_in(const struct spec *p, const Orlop__Routing *r) {
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *def = p->app->services[i];
        for (size_t k = 0; k < def->n_routes; k++)
            if (own_hosts_include(r, def->routes[k]->host)) return def->routes[k]->host;
    }
    return NULL;
}

int own_hosts_check_revision(const Orlop__Routing *r, const struct spec *p, struct err *why) {
    const char *host = find_own_host_in(p, r);
    if (!host) return 0;
    return err_say(why, -EADDRINUSE, "the host %.100s is reserved for Orlop itself", host);
}

int own_hosts_check_unused(const struct state *s, const Orlop__Routing *r, struct err *why) {
    map_each_while (own_hosts_exist(r), const struct app, a, &s->apps) {
        const struct spec *p;
        for (size_t k = 0; !a->removing && (p = release_claim(a, k)); k++) {
            const char *host = find_own_host_in(p, r);
            if (host)
                return err_say(why, -EADDRINUSE,
                               "app %s has a route on %.100s; Orlop needs a host name of its own",
                               a->name, host);
        }
    }
    return 0;
}

int own_hosts_admit(const struct state *s, const Orlop__Routing *r, struct err *why) {
    if (!own_hosts_exist(r)) return 0;
    int e = 0;
    if (!*r->acme_server)
        e = err_say(why, -EINVAL, OPTIONS " need an ACME server for their certificates");
    if (!e && *r->sandbox_hosts && !acme_settings_can_order(r, r->sandbox_hosts))
        e = err_say(why, -EINVAL,
                    "the wildcard certificate of --sandbox-domain needs --dns for that "
                    "domain; see `orlop help routes`");

    bool is_served = !r->n_nodes;
    for (size_t i = 0; !e && i < r->n_nodes; i++)
        is_served |= own_hosts_are_served_on(s, r->nodes[i]);
    if (!e && !is_served)
        e = err_say(why, -EINVAL,
                    OPTIONS " need a proxy on a scheduler's node; add one with "
                            "--node");
    return e;
}
