// SPDX-License-Identifier: Apache-2.0
#include "node_data.h"

#include "cli/output/render.h"
#include "data.pb-c.h"

/* An older scheduler lacks the method, and lists this data among the only copies. */
static bool report_backed_up(struct client *c, char *node, struct arena *a) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    char age[RENDER_AGE_MAX];
    struct err err = {0};
    void *response;
    bool any = false;
    q.node = node;
    if (client_try(c, ORLOP__DATA_METHOD__DATA_LIST, &q.base, &orlop__data_list__descriptor, a,
                   &response, &err) < 0)
        return false;
    const Orlop__DataList *list = response;
    for (size_t i = 0; i < list->n_entries; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        if (!e->backup) continue;
        if (!any)
            render_message("%s has data that is also in a backup, without later changes:", node);
        render_message("  %s %s (saved %s): '%s'", e->kind, e->name,
                       render_age(e->backup_unix_ms, age), e->restore);
        any = true;
    }
    return any;
}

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
    bool backed_up = !r && report_backed_up(c, node, &a);
    if (ret_any) *ret_any = n > 0 || backed_up;
    return r;
}
