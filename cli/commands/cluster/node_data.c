// SPDX-License-Identifier: Apache-2.0
#include "node_data.h"

#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/str.h"

static bool has_standby(const Orlop__DataInfo *e) {
    return e->n_copies && str_ends(e->copies[0], " (standby)");
}

static bool report_standbys(const Orlop__DataList *list, const char *node) {
    bool any = false;
    for (size_t i = 0; list && i < list->n_entries; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        if (!has_standby(e)) continue;
        if (!any) render_message("%s has data that is also on another node:", node);
        render_message("  %s %s: on %s", e->kind, e->name, e->copies[0]);
        any = true;
    }
    if (any)
        render_message("'orlop failover SERVICE' continues there; without %s, the writes since the "
                       "last copy are lost. If the app is down, run 'orlop up' first.",
                       node);
    return any;
}

static bool report_backed_up(const Orlop__DataList *list, const char *node) {
    char age[RENDER_AGE_MAX];
    bool any = false;
    for (size_t i = 0; list && i < list->n_entries; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        if (!e->backup || has_standby(e)) continue;
        if (!any)
            render_message("%s has data that is also in a backup; newer writes are only here:",
                           node);
        render_message("  %s %s (saved %s): '%s'", e->kind, e->name,
                       render_age(e->backup_unix_ms, age), e->restore);
        any = true;
    }
    if (any)
        render_message("Once %s is stopped, these commands restore the backup on another node. "
                       "While it is up, they overwrite the newer writes there.",
                       node);
    return any;
}

int node_data_report(struct client *c, const char *node, bool advise, bool *ret_any) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    Orlop__DataListRequest data = ORLOP__DATA_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__NodeInfo *info = NULL;
    const Orlop__DataList *list = NULL;
    q.node = data.node = node;
    int r = client_call(c, ORLOP__METHOD__NODE_INSPECT, &q, &a, &info);
    if (!r) r = client_lookup(c, ORLOP__DATA_METHOD__DATA_LIST, &data, &a, &list);
    /* ADVISE is false for `node rm --force`, which keeps the standby copies, so they do not count as lost data. */
    bool copied = report_standbys(list, node) && advise;
    size_t n = r ? 0 : info->n_only_copies;
    /* The forced removal lists them as its consequences. */
    if (n && advise) render_message("%s has the only copy of:", node);
    for (size_t i = 0; advise && i < n; i++) render_message("  %s", info->only_copies[i]);
    if (n && advise)
        render_message("To keep this data after 'orlop node rm', use 'orlop move' for volumes and "
                       "'orlop snapshot copy' for snapshots while %s is up. Images are copied to "
                       "any active node that has space.",
                       node);
    bool backed_up = report_backed_up(list, node);
    if (ret_any) *ret_any = n > 0 || backed_up || copied;
    return r;
}
