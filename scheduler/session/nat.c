// SPDX-License-Identifier: Apache-2.0
#include "nat.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/node_path.h"

static bool is_translated(const Orlop__Inventory *inv, uint32_t source) {
    uint32_t own;
    for (size_t i = 0; i < inv->n_addresses; i++)
        if (str_to_ipv4(inv->addresses[i], &own) == 0 && own == source) return false;
    return source != inv->address && node_nat_is_valid(source, 0);
}

static bool supports_nat_traversal(const Orlop__Inventory *inv) {
    return inv->answers_probes && inv->wireguard_key.len;
}

/* Whether a node at another site has ADDRESS too. Both then need tunnel addresses, which work only through WireGuard.
 * All nodes must support that, or a compromised node could disconnect another by claiming its address. */
static bool other_site_has_same_address(const struct state *s, const char *node, uint32_t address,
                                        uint32_t public) {
    bool found = false;
    map_each (const struct node, n, &s->nodes) {
        if (str_eq(n->name, node)) continue;
        if (!supports_nat_traversal(n->inventory)) return false;
        found |= n->inventory->address == address &&
                 node_nat_from_pb(n->inventory->nat).address != public;
    }
    return found;
}

int nat_detect_public_address(const struct state *s, const char *node, uint32_t source,
                              struct arena *a, Orlop__Inventory *inv) {
    const struct node *n = state_node(s, node);
    const Orlop__NodeNat *configured = inv->nat;
    const Orlop__NodeNat *before =
        n && n->inventory->address == inv->address ? n->inventory->nat : NULL;
    Orlop__NodeNat nat = ORLOP__NODE_NAT__INIT;
    inv->nat = NULL;
    if (!inv->answers_probes || !inv->address || inv->address6.len) return 0;
    if (configured && node_nat_is_valid(configured->address, configured->port)) {
        nat.address = configured->address;
        nat.port = configured->port;
    } else if (is_translated(inv, source)) {
        nat.address = source;
        nat.observed = true;
    } else if (before && before->observed) { /* this leader is at the node's own site */
        nat.address = before->address;
        nat.observed = true;
    }
    /* Stays set after the other node with this address has left, because a change interrupts traffic. */
    nat.shares_address = supports_nat_traversal(inv) &&
                         ((before && before->shares_address) ||
                          other_site_has_same_address(s, node, inv->address, nat.address));
    if (!nat.address && !nat.shares_address) return 0;
    inv->nat = arena_copy(a, &nat.base);
    return inv->nat ? 0 : -ENOMEM;
}
