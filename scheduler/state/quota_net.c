// SPDX-License-Identifier: Apache-2.0
#include "quota_net.h"

#include <errno.h>

#include "net.h"
#include "runtime/base/str.h"
#include "shares.h"

static struct net_use use_of(const struct spec *p, const char *oneoff) {
    struct net_use u = {0};
    for (size_t i = 0; i < p->app->n_networks && !oneoff; i++)
        u.subnets += !p->app->networks[i]->external;
    for (size_t i = 0; i < p->app->n_services; i++)
        if (!oneoff || str_eq(p->app->services[i]->name, oneoff))
            u.vips += p->app->services[i]->n_networks;
    return u;
}

static void add(struct net_use *to, const struct net_use *more) {
    to->subnets += more->subnets;
    to->vips += more->vips;
}

/* What the apps of TENANT have (NULL: of all tenants), without BUT; with RESTING, what rests of them, too. */
static struct net_use sum(const struct state *s, const char *tenant, const struct app *but,
                          bool resting) {
    struct net_use u = resting ? net_resting(s, tenant) : (struct net_use){0};
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        const char *whose = a->spec->app->tenant;
        if (!*whose || (tenant && !str_eq(whose, tenant))) continue;
        struct net_use is = use_of(a->spec, NULL);
        if (a != but) add(&u, &is);
        void *svc;
        for (size_t k = 0; map_next(&a->services, &k, NULL, &svc);)
            if (((struct service *) svc)->oneoff) u.vips += ((struct service *) svc)->n_vips;
    }
    list_each (it, &s->standing) {
        const struct network *n = list_entry(it, struct network, app_link);
        u.subnets += *n->tenant && (!tenant || str_eq(n->tenant, tenant));
    }
    return u;
}

static int refuse(const char *what, size_t wants, size_t most, const char *whose, struct err *why) {
    return err_say(why, *whose ? -EDQUOT : -ENOSPC,
                   "%s%s would have %zu %s, with those that rest for two minutes after their use; "
                   "at most %zu: remove some, or try again then",
                   *whose ? "tenant " : "all tenants", whose, wants, what, most);
}

static int check(const struct state *s, const char *tenant, const struct app *but,
                 const struct net_use *more, bool resting, struct err *why) {
    const struct net_use pool = net_pools(s);
    struct net_use own = sum(s, tenant, but, resting), all = sum(s, NULL, but, resting);
    add(&own, more);
    add(&all, more);
    if (own.subnets > shares_one(pool.subnets))
        return refuse("networks", own.subnets, shares_one(pool.subnets), tenant, why);
    if (own.vips > shares_one(pool.vips))
        return refuse("virtual addresses", own.vips, shares_one(pool.vips), tenant, why);
    if (all.subnets > shares_all(pool.subnets))
        return refuse("networks", all.subnets, shares_all(pool.subnets), "", why);
    if (all.vips > shares_all(pool.vips))
        return refuse("virtual addresses", all.vips, shares_all(pool.vips), "", why);
    return 0;
}

int quota_net_check(const struct state *s, const struct app *a, const struct spec *p,
                    const char *oneoff, bool resting, struct err *why) {
    struct net_use next = use_of(p, oneoff), is = {0};
    if (!*p->app->tenant) return 0;
    if (a && !a->removing && !oneoff) is = use_of(a->spec, NULL);
    if (next.subnets <= is.subnets && next.vips <= is.vips) return 0;
    return check(s, p->app->tenant, oneoff ? NULL : a, &next, resting, why);
}

int quota_net_check_one(const struct state *s, const char *tenant, struct err *why) {
    const struct net_use one = {.subnets = 1};
    return *tenant ? check(s, tenant, NULL, &one, true, why) : 0;
}
