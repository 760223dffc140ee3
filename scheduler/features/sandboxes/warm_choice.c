// SPDX-License-Identifier: Apache-2.0
#include "warm_choice.h"

#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"

bool warm_suits_node(const Orlop__SandboxWarm *w, const struct node *n) {
    return str_eq(w->version, n->inventory->version) &&
           !pb_list_has(w->unfit_nodes, w->n_unfit_nodes, n->name);
}

/* A snapshot loses its memory when the node that has taken it is removed. */
bool warm_can_be_loaded(const struct state *s, const char *tenant, const Orlop__SandboxWarm *w) {
    const Orlop__Snap *m = sandbox_find_snapshot(s, tenant, w->snapshot);
    for (size_t i = 0; m && i < m->n_parts; i++)
        if (!snap_live_node_with_part(s, m->parts[i], NULL)) return false;
    return m != NULL;
}

/* The node's own comes first, because another's may be of a different CPU type. */
const Orlop__SandboxWarm *warm_for_node(const struct state *s, const Orlop__SandboxTemplate *t,
                                        const struct node *n) {
    const Orlop__SandboxWarm *newest = NULL;
    for (size_t i = 0; i < t->n_warm; i++) {
        const Orlop__SandboxWarm *w = t->warm[i];
        if (!warm_suits_node(w, n) || !warm_can_be_loaded(s, t->tenant, w)) continue;
        if (str_eq(w->node, n->name)) return w;
        if (!newest) newest = w;
    }
    return newest;
}
