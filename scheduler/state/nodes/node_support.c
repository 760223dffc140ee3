// SPDX-License-Identifier: Apache-2.0
#include "node_support.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/policy.h"

static const Orlop__Tenant *owner_of(const struct state *s, const struct spec_service *def) {
    return str_empty(def->tenant) ? NULL : state_tenant(s, def->tenant);
}

bool node_support_needs_kvm(const struct state *s, const struct spec_service *def) {
    const Orlop__Tenant *t = owner_of(s, def);
    return t && t->untrusted;
}

bool node_support_needs_egress(const struct state *s, const struct spec_service *def) {
    const Orlop__Tenant *t = owner_of(s, def);
    return *def->def->egress || (t && *t->egress);
}

static bool joins_network(const Orlop__Service *def, const char *key) {
    for (size_t i = 0; i < def->n_networks; i++)
        if (str_eq(def->networks[i]->network, key)) return true;
    return false;
}

bool node_support_needs_ipv6(const struct state *s, const struct spec_service *def) {
    for (size_t i = 0; def->app && i < def->app->n_networks; i++) {
        const Orlop__Network *net = def->app->networks[i];
        if ((!net->ipv6 && !net->external) || !joins_network(def->def, net->key)) continue;
        if (!net->external) return true;
        const struct network *n = state_network_named(s, def->tenant, net->name);
        if (n && n->ipv6) return true;
    }
    return false;
}

static bool has_guest_kernel(const Orlop__Inventory *has, const char *name) {
    for (size_t i = 0; i < has->n_guest_kernels; i++)
        if (str_eq(has->guest_kernels[i], name)) return true;
    return false;
}

int node_support_check(const struct node *n, const struct spec_service *def, struct err *why) {
    const Orlop__Inventory *has = n->inventory; /* read last: it is rarely in the CPU cache */
    if (compat_check_placement(n, def, why) < 0) return -ENOSPC;
    if (node_support_needs_ipv6(n->state, def) && !has->ipv6)
        return err_say(why, -ENOSPC, "%s is in a network with IPv6, but node %s has IPv6 disabled",
                       def->def->name, n->name);
    if (def->def->start_needs_lease && !has->standby)
        return err_say(why, -ENOSPC,
                       "%s has a standby, which node %s does not support: upgrade the node, and "
                       "end the exec and attach sessions from before its upgrade",
                       def->def->name, n->name);
    if (*def->def->kernel && !has_guest_kernel(has, def->def->kernel))
        return err_say(why, -ENOSPC, "%s needs the guest kernel %.64s, which node %s does not have",
                       def->def->name, def->def->kernel, n->name);
    /* rule_allows explains a node without any micro-VMs. */
    if (node_support_needs_kvm(n->state, def) && *has->microvms && !str_eq(has->microvms, "kvm"))
        return err_say(why, -ENOSPC,
                       "%s belongs to an untrusted tenant and requires KVM; node %s uses emulation",
                       def->def->name, n->name);
    return 0;
}
