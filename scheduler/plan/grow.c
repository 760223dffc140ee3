// SPDX-License-Identifier: Apache-2.0
#include "grow.h"

#include "scheduler/state/network/net.h"
#include "scheduler/state/network_admin/net_growth.h"

/* Sizes N for the tasks that A wants on it, or for all its current users if those are more. */
static uint32_t next_prefix_len(const struct state *s, const struct app *a, const char *key,
                                const struct network *n) {
    uint64_t tasks = net_tasks_wanted(s, a, key);
    uint32_t wanted = net_prefix_len_for(s, tasks > n->n_users ? tasks : n->n_users);
    uint32_t len = n->prefix_len;
    while (len > wanted && net_should_grow(s, n, len - 1, NULL) == 0) len--;
    return len;
}

void plan__grow_networks(struct plan *p, const struct app *a) {
    for (size_t i = 0; !a->removing && i < a->spec->app->n_networks; i++) {
        const char *key = a->spec->app->networks[i]->key;
        const struct network *n = state_network_of(p->s, a->spec, key);
        uint32_t len = n && !*n->tenant ? next_prefix_len(p->s, a, key, n) : 0;
        if (!len || len == n->prefix_len) continue;
        Orlop__EntryNetworkGrow *e =
            plan__add(p, ORLOP__ENTRY__WHAT_NETWORK_GROW, &orlop__entry_network_grow__descriptor);
        if (!e) return;
        e->network = n->id;
        e->prefix_len = len;
        p->full = true;
    }
}
