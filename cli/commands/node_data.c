// SPDX-License-Identifier: Apache-2.0
#include "node_data.h"

#include "cli/output/render.h"

int node_data_report(struct client *c, char *node, bool advise, bool *ret_any) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *response = NULL;
    q.node = node;
    int r = client_call(c, ORLOP__METHOD__NODE_INSPECT, &q.base, &orlop__node_info__descriptor, &a,
                        &response);
    const Orlop__NodeInfo *info = response;
    size_t n = r ? 0 : info->n_only_copies;
    if (n) render_message("%s has the only copy of:", node);
    for (size_t i = 0; i < n; i++) render_message("  %s", info->only_copies[i]);
    if (n && advise)
        render_message("To keep this data after 'orlop node rm', use 'orlop move' for volumes and "
                       "'orlop snapshot copy' for snapshots while %s is up.",
                       node);
    if (ret_any) *ret_any = n > 0;
    return r;
}
