// SPDX-License-Identifier: Apache-2.0
#include "quota_net.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"

/* Returns the existing network for DEF of P, or NULL if there is none or it must be replaced. */
static const struct network *reusable_network(const struct state *s, const struct spec *p,
                                              const Orlop__Network *def) {
    const struct network *n = state_network_named(s, p->app->tenant, def->name);
    if (!n || n->retired) return NULL;
    return def->external || (str_eq(n->key, def->key) && net_is_compatible(s, n, def)) ? n : NULL;
}

/* Counts the virtual IPs that definition D of P needs and SVC lacks. SVC is NULL for a new
 * service. */
static size_t count_missing_vips(const struct state *s, const struct service *svc,
                                 const struct spec *p, const Orlop__Service *d) {
    size_t missing = d->n_networks;
    for (size_t i = 0; svc && i < d->n_networks; i++) {
        const struct network *n = reusable_network(s, p, spec_network(p, d->networks[i]->network));
        for (size_t k = 0; n && k < svc->n_vips; k++) missing -= svc->vips[k].network == n->id;
    }
    return missing;
}

static bool creates_network(const struct state *s, const struct spec *p, const char *name) {
    for (size_t i = 0; i < p->app->n_networks; i++) {
        const Orlop__Network *def = p->app->networks[i];
        if (str_eq(def->name, name)) return !def->external && !reusable_network(s, p, def);
    }
    return false;
}

/* A rolled-back service joins the networks of its old revision by name, whatever P defines for it.
 * It needs a new virtual IP in each one that P recreates. */
static size_t count_vips_on_recreated_networks(const struct state *s, const struct service *svc,
                                               const struct spec *p) {
    const struct spec_service *back = rule_reverted_def(svc);
    size_t n = 0;
    for (size_t i = 0; back && i < back->def->n_networks; i++)
        n += creates_network(s, p,
                             spec_network(svc->update.good, back->def->networks[i]->network)->name);
    return n;
}

/* Counts the subnets and VIPs that P newly allocates. Those that it frees are not subtracted, because containers hold
 * them for a while and a cooldown follows. */
static struct net_use new_allocations(const struct state *s, const struct app *a,
                                      const struct spec *p, const char *oneoff) {
    struct net_use u = {0};
    for (size_t i = 0; i < p->app->n_networks && !oneoff; i++)
        u.subnets += !p->app->networks[i]->external && !reusable_network(s, p, p->app->networks[i]);
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        if (oneoff && !str_eq(d->name, oneoff)) continue;
        const struct service *svc = a ? map_get(&a->services, d->name) : NULL;
        size_t missing = count_missing_vips(s, svc, p, d),
               renewed = count_vips_on_recreated_networks(s, svc, p);
        u.vips += missing > renewed ? missing : renewed;
    }
    return u;
}

static void add_use(struct net_use *to, const struct net_use *more) {
    to->subnets += more->subnets;
    to->vips += more->vips;
}

static bool belongs_to(const char *owner, const char *tenant) {
    return *owner && (!tenant || str_eq(owner, tenant));
}

/* Sums the allocations of TENANT (NULL: all tenants), including unreferenced ones and those in
 * cooldown. */
static struct net_use sum_use(const struct state *s, const char *tenant) {
    struct net_use u = net_in_cooldown(s, tenant);
    list_each (it, &s->networks_changed)
        u.subnets += belongs_to(list_entry(it, struct network, changed)->tenant, tenant);
    list_each_entry (const struct service, svc, &s->services_changed, changed)
        if (belongs_to(svc->app->spec->app->tenant, tenant)) u.vips += svc->n_vips;
    return u;
}

static int fail_pool_limit(const char *what, size_t wants, size_t limit, const char *owner,
                           struct err *why) {
    return err_say(why, *owner ? -EDQUOT : -ENOSPC,
                   "%s%s would have %zu %s, including those released in the last two minutes; at "
                   "most %zu: remove some, or retry later",
                   *owner ? "tenant " : "all tenants", owner, wants, what, limit);
}

/* Checks only the resources that MORE adds to, so an existing excess blocks nothing else. */
static int check_address_pool_quota(const struct state *s, const char *tenant, struct net_use more,
                                    struct err *why) {
    if (!more.subnets && !more.vips) return 0;
    const struct net_use pool = net_pools(s);
    struct net_use own = sum_use(s, tenant), all = sum_use(s, NULL);
    add_use(&own, &more);
    add_use(&all, &more);
    if (more.subnets && own.subnets > shares_one(pool.subnets))
        return fail_pool_limit("networks", own.subnets, shares_one(pool.subnets), tenant, why);
    if (more.vips && own.vips > shares_one(pool.vips))
        return fail_pool_limit("virtual addresses", own.vips, shares_one(pool.vips), tenant, why);
    if (more.subnets && all.subnets > shares_all(pool.subnets))
        return fail_pool_limit("networks", all.subnets, shares_all(pool.subnets), "", why);
    if (more.vips && all.vips > shares_all(pool.vips))
        return fail_pool_limit("virtual addresses", all.vips, shares_all(pool.vips), "", why);
    return 0;
}

int quota_net_check(const struct state *s, const struct app *a, const struct spec *p,
                    const char *oneoff, struct err *why) {
    return *p->app->tenant
               ? check_address_pool_quota(s, p->app->tenant, new_allocations(s, a, p, oneoff), why)
               : 0;
}

int quota_net_check_update_rollback(const struct service *svc, struct err *why) {
    const struct state *s = svc->app->state;
    const struct spec *p = svc->update.good;
    const struct net_use more = {.vips =
                                     count_missing_vips(s, svc, p, spec_find(p, svc->name)->def)};
    return check_address_pool_quota(s, p->app->tenant, more, why);
}

int quota_net_check_new_network(const struct state *s, const char *tenant, struct err *why) {
    return *tenant ? check_address_pool_quota(s, tenant, (struct net_use){.subnets = 1}, why) : 0;
}
