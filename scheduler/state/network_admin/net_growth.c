// SPDX-License-Identifier: Apache-2.0
#include "net_growth.h"

#include <errno.h>

#include "net_standalone.h"
#include "proto/model/microvm.h"
#include "scheduler/state/network/net.h"

/* A running micro-VM's routes cannot be changed. With a single non-internal network, its default
 * route covers the larger subnet. */
static bool is_vm_with_fixed_routes(const struct task *t, const struct network *n) {
    if (!t->holds || (t->n_addresses == 1 && !n->internal)) return false;
    for (size_t i = 0; i < t->n_addresses; i++)
        if (t->addresses[i].network == n->id) return microvm_wanted(t->def->def);
    return false;
}

static int check_no_vm_blocks_growth(const struct state *s, const struct network *n,
                                     struct err *why) {
    char name[STATE_NAME_MAX];
    map_each (struct task, t, &s->tasks)
        if (is_vm_with_fixed_routes(t, n))
            return err_say(why, -EBUSY, "the IP routes of micro-VM %s cannot change while it runs",
                           state_task_name(t, name));
    return 0;
}

/* Tenant networks cannot grow, because quotas assume a fixed subnet size. */
int net_may_grow(const struct state *s, const struct network *n, uint32_t prefix_len,
                 struct err *why) {
    const Orlop__Network *def = n->retired ? NULL : net_definition(n);
    if (s->rules < RULES_NETWORKS_GROW || !def || *def->subnet || *n->tenant ||
        prefix_len >= n->prefix_len || prefix_len < NET_LARGEST_PREFIX)
        return err_say(why, -ENOTSUP, "network %s cannot grow to /%u", n->name, prefix_len);
    int r = net_check_around(s, n, prefix_len, why);
    if (!r) r = compat_check_network_growth(s, why);
    return r < 0 ? r : check_no_vm_blocks_growth(s, n, why);
}

/* A candidate that has dropped `subnet` may still fail, and could then not be reverted. */
int net_should_grow(const struct state *s, const struct network *n, uint32_t prefix_len,
                    struct err *why) {
    const int r = net_may_grow(s, n, prefix_len, why);
    const struct releases *release = !r && n->app ? &n->app->release : NULL;
    const Orlop__Network *accepted =
        release && release->candidate ? spec_network(release->accepted, n->key) : NULL;
    if (!accepted || !*accepted->subnet) return r;
    return err_say(why, -EBUSY,
                   "the accepted release has its `subnet`; remove that in a release of its own");
}

int apply__network_grow(struct state *s, const Orlop__EntryNetworkGrow *e, struct err *why) {
    char text[POOLS_CIDR_MAX];
    struct network *n = state_network(s, e->network);
    if (!n) return err_say(why, -ENOENT, "the network is gone");
    int r = net_may_grow(s, n, e->prefix_len, why);
    if (!r) r = net_widen(s, n, e->prefix_len);
    if (r < 0) return r;
    net_emit(s, CHANGE_NETWORK_GROWN, n, pools_format_cidr(n->subnet, n->prefix_len, text));
    return 0;
}
