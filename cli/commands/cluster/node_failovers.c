// SPDX-License-Identifier: Apache-2.0
#include "node_failovers.h"

#include "cli/operations/up/swap_follow.h"
#include "problems.pb-c.h"

int node_failovers_list_expected(struct client *c, const char *node, struct arena *a,
                                 struct node_failovers *ret) {
    Orlop__ClusterStatusRequest q = ORLOP__CLUSTER_STATUS_REQUEST__INIT;
    const Orlop__ClusterStatus *st;
    *ret = (struct node_failovers){0};
    const int r = client_call(c, ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS, &q, a, &st);
    if (r) return r;
    ret->standbys = st->standbys;
    for (size_t i = 0; i < st->n_standbys; i++)
        if (str_eq(st->standbys[i]->primary, node)) ret->standbys[ret->n++] = st->standbys[i];
    return 0;
}

int node_failovers_wait(struct client *c, const struct node_failovers *f, uint32_t timeout_s) {
    int r = 0;
    for (size_t i = 0; !r && i < f->n; i++) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__Swap *swap = NULL;
        client_act_for(c, f->standbys[i]->tenant);
        r = swap_fetch_latest(c, f->standbys[i]->app, &a, &swap);
        if (swap && swap->failover && swap->phase < ORLOP__SWAP__PHASE__DONE)
            r = swap_follow(c, f->standbys[i]->app, timeout_s);
        client_act_for(c, "");
    }
    return r;
}
