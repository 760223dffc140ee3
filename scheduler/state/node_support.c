// SPDX-License-Identifier: Apache-2.0
#include "node_support.h"

#include <errno.h>

#include "policy.h"
#include "proto/base/str.h"
#include "proto/model/state_version.h"

static const Orlop__Tenant *owner_of(const struct state *s, const struct spec_service *def) {
    return str_empty(def->tenant) ? NULL : state_tenant(s, def->tenant);
}

bool node_support_needs_kvm(const struct state *s, const struct spec_service *def) {
    const Orlop__Tenant *t = owner_of(s, def);
    return t && t->untrusted;
}

bool node_support_needs_egress(const struct state *s, const struct spec_service *def) {
    if (s->rules < RULES_EGRESS) return false;
    const Orlop__Tenant *t = owner_of(s, def);
    return *def->def->egress || (t && *t->egress);
}

int node_support_check(const struct node *n, const struct spec_service *def, struct err *why) {
    const Orlop__Inventory *has = n->inventory;
    if (has->rules < RULES_EGRESS && node_support_needs_egress(n->state, def))
        return err_say(why, -ENOSPC,
                       "%s has an egress policy, which node %s cannot enforce: upgrade the node",
                       def->def->name, n->name);
    /* rule_allows explains a node without any micro-VMs. */
    if (*has->microvms && !str_eq(has->microvms, "kvm") && node_support_needs_kvm(n->state, def))
        return err_say(why, -ENOSPC,
                       "%s belongs to an untrusted tenant and requires KVM; node %s uses emulation",
                       def->def->name, n->name);
    return 0;
}
