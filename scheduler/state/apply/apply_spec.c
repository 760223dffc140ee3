// SPDX-License-Identifier: Apache-2.0
/* Checks a revision against the rest of the cluster. Ports are in apply_ports.c. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6.h"
#include "scheduler/state/network/net_ipv6_check.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"

struct network *apply__own_network(const struct app *a, const char *key) {
    if (!a) return NULL;
    list_each (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        if (!n->retired && str_eq(n->key, key)) return n;
    }
    return NULL;
}

/* Running tasks have it in their routes, so that it cannot be another one from now on. */
static int check_gateway(const struct network *n, const Orlop__Network *def, struct err *why) {
    uint32_t gateway;
    char text[STR_IPV4_MAX];
    if (!*def->subnet) return 0; /* the pool's: it stays when the network grows */
    if (str_to_ipv4(def->gateway, &gateway) < 0) gateway = n->subnet + 1; /* "": the first one */
    if (gateway == n->gateway) return 0;
    return err_say(why, -EBUSY,
                   "network %s has the gateway %s: to change the gateway, change the subnet too",
                   def->name, str_from_ipv4(n->gateway, text));
}

static int check_external(const struct state *s, const struct app *a, const struct spec *p,
                          const Orlop__Network *def, struct err *why) {
    const struct network *n = state_network_of(s, p, def->key);
    if (!n || n->retired)
        return err_say(why, -ENOENT,
                       "network \"%s\" not found; create it with `orlop network create %s`",
                       def->name, def->name);
    if (n->app && n->app == a)
        return err_say(why, -ENOENT,
                       "network %s belongs to this app: run `orlop down` and `orlop network create "
                       "%s` before making it `external`",
                       def->name, def->name);
    if (n->app && n->app->removing && !n->app->leave_networks)
        return err_say(why, -ENOENT, "network %s belongs to app %s, which is being removed",
                       def->name, tenant_bare(n->app->name));
    return 0;
}

/* The app left it to others, and is back: it goes on as it is, or not at all. */
static int check_left(const struct state *s, const struct network *n, const Orlop__Network *def,
                      struct err *why) {
    if (net_is_compatible(s, n, def)) return check_gateway(n, def, why);
    return err_say(why, -EBUSY,
                   "network %s was kept for other apps with its old settings: to change them, run "
                   "`orlop network rm %s`",
                   n->name, n->name);
}

static int check_network(const struct state *s, const struct app *a, const struct spec *p,
                         const Orlop__Network *def, struct err *why) {
    if (def->external) return check_external(s, a, p, def, why);
    const struct network *named = state_network_of(s, p, def->key);
    if (net_find_left_by_app(s, p->app, def)) return check_left(s, named, def, why);
    if (named && !named->app)
        return err_say(why, -EEXIST, "network %s already exists (external: true joins it)",
                       def->name);
    if (named && named->app != a)
        return err_say(why, -EEXIST, "network %s belongs to app %s (external: true joins it)",
                       def->name, tenant_bare(named->app->name));
    const struct network *own = apply__own_network(a, def->key),
                         *retired = net_find_retired(a, def);
    if (!*def->subnet) return 0;
    if (retired) return check_gateway(retired, def, why);
    if (own && net_is_compatible(s, own, def)) return check_gateway(own, def, why);
    uint32_t subnet, prefix_len;
    if (str_to_cidr4(def->subnet, &subnet, &prefix_len) < 0)
        return err_say(why, -EINVAL,
                       "network %s: invalid subnet %s: use a.b.c.d/n without host bits", def->name,
                       def->subnet);
    int r = net_check_pools(s, subnet, prefix_len, why);
    if (r < 0) return err_wrap(why, r, "network %s", def->key);
    if (own && value_subnets_overlap(own->subnet, own->prefix_len, subnet, prefix_len))
        return err_say(why, -EADDRINUSE,
                       "network %s must be recreated, and subnet %s overlaps its current one: run "
                       "`orlop down` first",
                       def->name, def->subnet);
    return net_subnet_free(s, subnet, prefix_len, p->app->tenant, why);
}

static int refuse_network_change(const struct network *n, const struct app *user, struct err *why) {
    return err_say(why, -EBUSY, "network %s cannot change: app %s is joined to it", n->name,
                   tenant_bare(user->name));
}

static bool keeps_network(const struct state *s, const struct spec *p, const struct network *n) {
    const Orlop__Network *def = spec_network(p, n->key);
    return def && !def->external && net_is_compatible(s, n, def);
}

/* A network that another app has joined, or would return to, may not go away. */
static int check_joined(const struct state *s, const struct app *a, const struct spec *p,
                        struct err *why) {
    list_each (it, &s->services_changed) {
        const struct service *svc = list_entry(it, struct service, changed);
        for (size_t i = 0; svc->app != a && i < svc->n_vips; i++) {
            const struct network *n = state_network(s, svc->vips[i].network);
            if (n && n->app == a && !n->retired && !keeps_network(s, p, n))
                return refuse_network_change(n, svc->app, why);
        }
    }
    list_each (it, &a->networks) {
        const struct network *n = list_entry(it, struct network, app_link);
        const struct app *user = keeps_network(s, p, n) ? NULL : net_find_undecided_user(s, n);
        if (user) return refuse_network_change(n, user, why);
    }
    return 0;
}

/* Two of its own networks with overlapping explicit subnets, or one address for two services. */
static int check_inside(const struct spec *p, struct err *why) {
    const Orlop__App *app = p->app;
    for (size_t i = 0; i < app->n_networks; i++)
        for (size_t k = i + 1; k < app->n_networks; k++) {
            uint32_t a, al, b, bl;
            if (str_to_cidr4(app->networks[i]->subnet, &a, &al) < 0 ||
                str_to_cidr4(app->networks[k]->subnet, &b, &bl) < 0)
                continue;
            if (value_subnets_overlap(a, al, b, bl))
                return err_say(why, -EADDRINUSE, "the subnets of networks %s and %s overlap",
                               app->networks[i]->key, app->networks[k]->key);
        }
    return 0;
}

/* As if every network of the revision were new: the retired ones still hold their subnets. */
static int check_pool(const struct state *s, const struct app *a, const struct spec *p,
                      struct err *why) {
    size_t wanted = 0, unnamed = 0;
    for (size_t i = 0; i < p->app->n_networks; i++) {
        const Orlop__Network *def = p->app->networks[i];
        const struct network *own = apply__own_network(a, def->key);
        bool is_new = own ? !net_is_compatible(s, own, def) : !def->external;
        wanted += is_new;
        unnamed += is_new && !def->external && !*def->subnet;
    }
    int r = wanted ? net_check_room(s, wanted + p->app->n_networks, why) : 0;
    if (r < 0 || s->rules < RULES_POOL_IS_LEFT) return r;
    return net_check_room_beside(s, p->app, unnamed, why); /* a named one may take many */
}

/* The names of a job's runs can be foreseen. */
static int check_oneoffs(const struct state *s, const struct app *a, const struct spec *p,
                         struct err *why) {
    for (size_t i = 0; a && s->rules >= RULES_PERIODIC && i < p->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, p->app->services[i]->name);
        if (svc && svc->oneoff)
            return err_say(why, -EEXIST, "service %s: a one-off of the app has that name",
                           svc->name);
    }
    return 0;
}

int apply__check_spec(const struct state *s, const struct app *a, const struct spec *p, bool rests,
                      struct err *why) {
    bool later = rests && p->app->ports_at_run && s->rules >= RULES_PORTS_AT_RUN;
    if (a && !str_eq(a->spec->app->tenant, p->app->tenant))
        return err_say(why, -EEXIST, "app %s belongs to another tenant", a->name);
    if ((p->has_jobs || p->scales) && s->rules < RULES_PERIODIC)
        return err_say(why, -ENOTSUP,
                       "the cluster's state version did not support `schedule` and `scale`");
    if (p->takes_snapshots && s->rules < RULES_SNAPSHOTS)
        return err_say(why, -ENOTSUP, "the cluster's state version did not support `snapshot`");
    int r = later ? apply__check_stopped_ports(s, p, why) : apply__check_ports(s, p, why);
    for (size_t i = 0; i < p->app->n_networks && !r; i++)
        r = check_network(s, a, p, p->app->networks[i], why);
    if (!r) r = check_oneoffs(s, a, p, why);
    if (!r && !s->admitted) r = state_policy.check_isolation(s, a, p->app, why);
    if (!r) r = check_inside(p, why);
    if (!r) r = net_ipv6_check_spec(s, a, p, why);
    if (!r) r = check_pool(s, a, p, why);
    return !r && a ? check_joined(s, a, p, why) : r;
}
