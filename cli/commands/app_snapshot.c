// SPDX-License-Identifier: Apache-2.0
#include "app_snapshot.h"

#include "app_changes.h"
#include "cli/client/open.h"
#include "cli/core/project.h"
#include "cli/operations/up/swap_follow.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

static int find_app_of(struct client *c, struct arena *a, Orlop__SnapRollbackRequest *of) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    void *answer;
    q.name = of->snapshot;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q.base,
                        &orlop__snap_list_answer__descriptor, a, &answer);
    const Orlop__SnapListAnswer *m = r ? NULL : answer;
    if (m && m->n_snapshots) of->app = m->snapshots[0]->app;
    return r;
}

int app_snapshot_rollback(struct cli *cli, const struct app_snapshot *how) {
    Orlop__SnapRollbackRequest q = ORLOP__SNAP_ROLLBACK_REQUEST__INIT;
    Orlop__RequestId id;
    auto_free char *app = how->app ? need(mem_strdup(how->app)) : NULL;
    auto_client struct client *c = NULL;
    int r = app ? 0 : project_app(cli, how->snapshot != NULL, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *answer;
    if (how->snapshot) q.snapshot = need(arena_strdup(&a, how->snapshot));
    q.undo = how->undo;
    q.accept = how->accept;
    q.request = &id;
    client_request_id(c, &id);
    if (app)
        q.app = app;
    else
        r = find_app_of(c, &a, &q);
    const Orlop__App *before = !r && how->snapshot ? app_changes_fetch(c, q.app, 0, &a) : NULL;
    if (!r)
        r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, &q.base,
                        &orlop__write_answer__descriptor, &a, &answer);
    if (!r && !how->detach && !how->accept) r = swap_follow(c, q.app, how->undo, how->timeout_s);
    /* Also after a failure, which a restored secret may explain. */
    if (before) app_changes_warn(before, app_changes_fetch(c, q.app, 0, &a));
    return r;
}
