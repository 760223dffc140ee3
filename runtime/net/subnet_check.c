// SPDX-License-Identifier: Apache-2.0
#include "subnet_check.h"

#include <errno.h>

#include "ifname.h"
#include "iproute.h"
#include "ipv6_routes.h"

int subnet_check_pools(const struct net_config *cfg, struct err *err) {
    const uint32_t pools[2][2] = {{cfg->task_pool, cfg->task_pool_prefix},
                                  {cfg->vip_pool, cfg->vip_pool_prefix}};
    for (int i = 0; i < 2; i++) {
        uint32_t prefix = pools[i][1];
        if (prefix < 8 || prefix > 30 || (pools[i][0] & (UINT32_MAX >> prefix)) != 0)
            return err_say(err, -EINVAL, "the %s pool is not a valid subnet", i ? "VIP" : "task");
    }
    /* A task pool that has grown may contain the VIP pool. No network does. */
    if (cfg->task_pool_prefix >= cfg->vip_pool_prefix &&
        (cfg->task_pool ^ cfg->vip_pool) >> (32 - cfg->vip_pool_prefix) == 0)
        return err_say(err, -EINVAL, "the task pool and the VIP pool overlap");
    return 0;
}

int subnet_check_free(struct netlink *rt, const struct net_config *cfg, const struct net__state *s,
                      const struct net__network *n, struct err *err) {
    const struct ipv6_map_network *dual = ipv6_map_network(s->ipv6, n->subnet);
    bool pooled = net__in_pool(cfg, n->subnet);
    int r = dual ? ipv6_check_subnet_unused(rt, &dual->v6.subnet, err) : 0;
    if (r < 0 || (pooled && !cfg->pool_is_chosen)) return r;
    /* A route that covers more than the whole address pool does not show that the subnet is in use. */
    return iproute_check_free(rt, n->subnet, n->prefix_len,
                              pooled ? cfg->task_pool_prefix : IPROUTE_WIDEST, err);
}

int subnet_mark_host_conflicts(struct netlink *rt, const struct net_config *cfg,
                               const struct net__state *intact, struct net__state *s,
                               struct err *err) {
    for (size_t i = 0; i < s->n_networks; i++) {
        struct net__network *n = &s->networks[i];
        char gateway[IF_NAMESIZE];
        const struct net__network *known = intact ? net__state_network(intact, n->id) : NULL;
        if (n->refused || (known && !known->refused)) continue;
        ifname_of_gateway(n->id, gateway);
        int r = net_link_exists(gateway) ? 0 : subnet_check_free(rt, cfg, s, n, NULL);
        if (r < 0 && r != -EADDRINUSE) return err_set(err, r, "cannot list the routes");
        if (r < 0) n->refused = NET__TAKEN;
    }
    net__state_drop_refused_remotes(s);
    return 0;
}
