// SPDX-License-Identifier: Apache-2.0
#include "quota_net.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/net.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"

/* The network that DEF of P means, if that is there and stays. */
static const struct network *staying(const struct state *s, const struct spec *p,
                                     const Orlop__Network *def) {
    const struct network *n = state_network_named(s, p->app->tenant, def->name);
    if (!n || n->retired) return NULL;
    return def->external || (str_eq(n->key, def->key) && net_is_compatible(s, n, def)) ? n : NULL;
}

/* The virtual addresses that SVC (NULL: a new one) lacks to be as D of P says. */
static size_t new_vips(const struct state *s, const struct service *svc, const struct spec *p,
                       const Orlop__Service *d) {
    size_t lacks = d->n_networks;
    for (size_t i = 0; svc && i < d->n_networks; i++) {
        const struct network *n = staying(s, p, spec_network(p, d->networks[i]->network));
        for (size_t k = 0; n && k < svc->n_vips; k++) lacks -= svc->vips[k].network == n->id;
    }
    return lacks;
}

static bool makes_anew(const struct state *s, const struct spec *p, const char *name) {
    for (size_t i = 0; i < p->app->n_networks; i++) {
        const Orlop__Network *def = p->app->networks[i];
        if (str_eq(def->name, name)) return !def->external && !staying(s, p, def);
    }
    return false;
}

/* A service that has gone back is in the networks that it had then, by their names, whatever P says of it. */
static size_t renewed_vips(const struct state *s, const struct service *svc, const struct spec *p) {
    const struct spec_service *back = rule_reverted_def(svc);
    size_t n = 0;
    for (size_t i = 0; back && i < back->def->n_networks; i++)
        n +=
            makes_anew(s, p, spec_network(svc->update.good, back->def->networks[i]->network)->name);
    return n;
}

/* What P takes out of the pools. What it gives up for that is held by containers for a while, and rests then. */
static struct net_use taken_by(const struct state *s, const struct app *a, const struct spec *p,
                               const char *oneoff) {
    struct net_use u = {0};
    for (size_t i = 0; i < p->app->n_networks && !oneoff; i++)
        u.subnets += !p->app->networks[i]->external && !staying(s, p, p->app->networks[i]);
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        if (oneoff && !str_eq(d->name, oneoff)) continue;
        const struct service *svc = a ? map_get(&a->services, d->name) : NULL;
        size_t lacks = new_vips(s, svc, p, d), renewed = renewed_vips(s, svc, p);
        u.vips += lacks > renewed ? lacks : renewed;
    }
    return u;
}

static void add(struct net_use *to, const struct net_use *more) {
    to->subnets += more->subnets;
    to->vips += more->vips;
}

static bool is_of(const char *whose, const char *tenant) {
    return *whose && (!tenant || str_eq(whose, tenant));
}

/* What TENANT has (NULL: all tenants), whether a revision names it or not, and what rests after it. */
static struct net_use sum(const struct state *s, const char *tenant) {
    struct net_use u = net_in_cooldown(s, tenant);
    list_each (it, &s->networks_changed)
        u.subnets += is_of(list_entry(it, struct network, changed)->tenant, tenant);
    list_each (it, &s->services_changed) {
        const struct service *svc = list_entry(it, struct service, changed);
        if (is_of(svc->app->spec->app->tenant, tenant)) u.vips += svc->n_vips;
    }
    return u;
}

static int refuse(const char *what, size_t wants, size_t most, const char *whose, struct err *why) {
    return err_say(why, *whose ? -EDQUOT : -ENOSPC,
                   "%s%s would have %zu %s, including those released in the last two minutes; at "
                   "most %zu: remove some, or retry later",
                   *whose ? "tenant " : "all tenants", whose, wants, what, most);
}

/* Who takes none of a kind may have too many of it. */
static int check(const struct state *s, const char *tenant, struct net_use more, struct err *why) {
    if (!more.subnets && !more.vips) return 0;
    const struct net_use pool = net_pools(s);
    struct net_use own = sum(s, tenant), all = sum(s, NULL);
    add(&own, &more);
    add(&all, &more);
    if (more.subnets && own.subnets > shares_one(pool.subnets))
        return refuse("networks", own.subnets, shares_one(pool.subnets), tenant, why);
    if (more.vips && own.vips > shares_one(pool.vips))
        return refuse("virtual addresses", own.vips, shares_one(pool.vips), tenant, why);
    if (more.subnets && all.subnets > shares_all(pool.subnets))
        return refuse("networks", all.subnets, shares_all(pool.subnets), "", why);
    if (more.vips && all.vips > shares_all(pool.vips))
        return refuse("virtual addresses", all.vips, shares_all(pool.vips), "", why);
    return 0;
}

int quota_net_check(const struct state *s, const struct app *a, const struct spec *p,
                    const char *oneoff, struct err *why) {
    return *p->app->tenant ? check(s, p->app->tenant, taken_by(s, a, p, oneoff), why) : 0;
}

int quota_net_check_back(const struct service *svc, struct err *why) {
    const struct state *s = svc->app->state;
    const struct spec *p = svc->update.good;
    const struct net_use more = {.vips = new_vips(s, svc, p, spec_find(p, svc->name)->def)};
    return check(s, p->app->tenant, more, why);
}

int quota_net_check_one(const struct state *s, const char *tenant, struct err *why) {
    return *tenant ? check(s, tenant, (struct net_use){.subnets = 1}, why) : 0;
}
