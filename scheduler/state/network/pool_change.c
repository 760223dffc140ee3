// SPDX-License-Identifier: Apache-2.0
#include "pool_change.h"

#include <errno.h>

#include "proto/model/tenant.h"
#include "proto/model/value.h"

int apply__pools(struct state *s, const struct pools *p, struct err *why) {
    if (pools_same(&s->pools, p)) return 0;
    size_t i = 0;
    const struct network *n = index_next(&s->networks, &i);
    if (n)
        return err_say(why, -EBUSY,
                       "cannot change the address pools while networks exist, such as %s%s%s",
                       n->name, n->app ? " of app " : "", n->app ? tenant_bare(n->app->name) : "");
    s->pools = *p;
    return 0;
}

/* Containers cannot reach other hosts in the pool, so it must not grow over a range that a node uses. */
static int check_node_allows_pools(const struct node *n, const struct pools *p, struct err *why) {
    const struct pools *old = &n->state->pools;
    char cidr[POOLS_CIDR_MAX];
    if (n->inventory->rules < RULES_LARGER_LIMITS)
        return err_say(why, -EBUSY, "node %s runs an older release; upgrade it first", n->name);

    for (size_t i = 0; i < n->inventory->n_reaches; i++) {
        const Orlop__Reach *m = n->inventory->reaches[i];
        const bool is_known =
            old->chosen &&
            value_subnets_overlap(m->subnet, m->prefix_len, old->networks, old->networks_len);
        if (!is_known &&
            value_subnets_overlap(m->subnet, m->prefix_len, p->networks, p->networks_len))
            return err_say(why, -EADDRINUSE,
                           "node %s reaches %s, which the larger pool would overlap; it has a "
                           "route or a name server there",
                           n->name, pools_format_cidr(m->subnet, m->prefix_len, cidr));
    }
    return 0;
}

static int grow_network_pool(struct state *s, const struct pools *p, struct err *why) {
    if (pools_same(p, &s->pools)) return 0;
    list_each (it, &s->nodes_changed) {
        const int r = check_node_allows_pools(list_entry(it, struct node, changed), p, why);
        if (r < 0) return r;
    }
    s->pools = *p;
    return 0;
}

int apply__pools_set(struct state *s, const Orlop__PoolsRequest *r, struct err *why) {
    char pool[POOLS_CIDR_MAX];
    struct pools p = s->pools;
    const bool may_grow = s->rules >= RULES_LARGER_LIMITS && s->networks.n && !*r->vips;
    if (may_grow && pools_grow(r->networks, &p)) return grow_network_pool(s, &p, why);

    int e = pools_parse(r->networks, r->vips, &p, why);
    if (!e) e = apply__pools(s, &p, why);
    if (e != -EBUSY || !may_grow) return e;
    return err_wrap(why, e, "%.80s does not contain the current pool, %s", r->networks,
                    pools_format_cidr(s->pools.networks, s->pools.networks_len, pool));
}
