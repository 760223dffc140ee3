// SPDX-License-Identifier: Apache-2.0
#include "data_loss.h"

#include <unistd.h>

#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "snapshot_api.pb-c.h"

enum { PAUSE_S = 10 };

bool data_loss_warn_container(const Orlop__TaskInfo *t) {
    if (t->removal != ORLOP__TASK_INFO__REMOVAL__DELETED_ONE_OFF) return false;
    render_message("orlop: warning: this deletes the %s of %s without a snapshot, because it is a "
                   "one-off container",
                   t->status && t->status->anonymous ? "anonymous volumes" : "micro-VM disk",
                   t->name);
    return true;
}

static bool is_removed_by_scale_down(const Orlop__TaskInfo *t, Orlop__ScaleTo *const *counts,
                                     size_t n) {
    for (size_t i = 0; !t->oneoff && i < n; i++)
        if (str_eq(counts[i]->service, t->service)) return t->slot > counts[i]->replicas;
    return false;
}

/* Does not refuse, because a state restore must also work on a cluster that cannot serve reads. */
static bool warn_if_unknown(const struct err *err) {
    if (client_error_means_absent(err->code)) return false;
    render_message("orlop: warning: cannot check whether this deletes data: %s", err->text);
    return true;
}

bool data_loss_warn_app(struct client *c, char *app, Orlop__ScaleTo *const *counts,
                        size_t n_counts) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__TaskListAnswer *list;
    struct err err = {0};
    bool any = false;
    q.app = app;
    q.all = true;
    if (client_try(c, ORLOP__METHOD__TASK_LIST, &q, &a, &list, &err) < 0)
        return warn_if_unknown(&err);
    for (size_t i = 0; i < list->n_tasks; i++)
        if (!n_counts || is_removed_by_scale_down(list->tasks[i], counts, n_counts))
            any |= data_loss_warn_container(list->tasks[i]);
    return any;
}

static bool is_lost_with_node(const Orlop__SnapInfo *m, const char *node) {
    const struct strv holders = {.v = m->nodes, .n = m->n_nodes};
    for (size_t i = 0; i < m->n_node_copies; i++)
        if (!str_eq(m->node_copies[i], node)) return false;
    return strv_has(&holders, node) && (!m->n_node_copies || m->n_nodes == 1);
}

bool data_loss_warn_snapshots(struct client *c, const char *tenant, const char *node,
                              const char *unless) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SnapListAnswer *list;
    struct err err = {0};
    bool any = false;
    q.everybody = true;
    if (client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, &a, &list, &err) < 0)
        return warn_if_unknown(&err);
    for (size_t i = 0; i < list->n_snapshots; i++) {
        const Orlop__SnapInfo *m = list->snapshots[i];
        const struct tenant_id owner = tenant_of(m->app);
        if (!m->automatic || m->n_copies || (tenant && !str_eq(owner.name, tenant)) ||
            (node && !is_lost_with_node(m, node)))
            continue;
        render_message("orlop: warning: this deletes the data of removed containers in snapshot "
                       "%s%s%s%s",
                       m->name, owner.set ? " of tenant " : "", owner.name, unless);
        any = true;
    }
    return any;
}

bool data_loss_warn_state_restore(struct client *c) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__DataList *list;
    struct err err = {0};
    bool any = data_loss_warn_snapshots(c, NULL, NULL, ", unless the backup lists it");
    if (client_try(c, ORLOP__DATA_METHOD__DATA_LIST, &q, &a, &list, &err) < 0)
        return warn_if_unknown(&err) || any;
    for (size_t i = 0; i < list->n_entries; i++) {
        const Orlop__DataInfo *e = list->entries[i];
        if (!*e->task) continue;
        render_message("orlop: warning: this deletes the %s of %s, unless the backup lists that "
                       "container",
                       str_eq(e->kind, "vm-disk") ? "micro-VM disk" : "anonymous volumes", e->name);
        any = true;
    }
    return any;
}

int data_loss_wait_for_ctrl_c(struct client *c) {
    if (!isatty(STDERR_FILENO) || tcgetpgrp(STDERR_FILENO) != getpgrp()) return 0;
    render_message("orlop: continuing in %d s; press Ctrl-C to keep that data", PAUSE_S);
    return client_wait(c, PAUSE_S * 1000) < 0 ? EXIT_INTERRUPTED : 0;
}
