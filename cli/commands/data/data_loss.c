// SPDX-License-Identifier: Apache-2.0
#include "data_loss.h"

#include <unistd.h>

#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "snapshot_api.pb-c.h"

enum { PAUSE_S = 10 };

/* Does not refuse, because a state restore must also work on a cluster that cannot serve reads. */
static bool warn_if_unknown(const struct err *err) {
    if (client_error_means_absent(err->code)) return false;
    render_message("orlop: warning: cannot check whether this deletes data: %s", err->text);
    return true;
}

bool data_loss_warn_snapshots(struct client *c) {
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
        if (!m->automatic || m->n_copies) continue;
        render_message("orlop: warning: this deletes the data of removed containers in snapshot "
                       "%s%s%s, unless the backup lists it",
                       m->name, owner.set ? " of tenant " : "", owner.name);
        any = true;
    }
    return any;
}

bool data_loss_warn_state_restore(struct client *c) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__DataList *list;
    struct err err = {0};
    bool any = data_loss_warn_snapshots(c);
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
