// SPDX-License-Identifier: Apache-2.0
#include "app_snapshot.h"

#include <errno.h>
#include <stdio.h>

#include "app_changes.h"
#include "backup_request.h"
#include "cli/core/project.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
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

int app_snapshot_fetch(struct client *c, char *app, const char *backup, struct arena *a,
                       char **ret_name) {
    Orlop__BackupFetchRequest q = ORLOP__BACKUP_FETCH_REQUEST__INIT;
    char name[128];
    if (!str_eq(backup, "latest") && (str_to_u64(backup, UINT64_MAX, &q.backup) < 0 || !q.backup))
        return cli_fail(EXIT_USAGE, "--backup needs a number from 'orlop backup ls', or 'latest'");
    snprintf(name, sizeof name, "%.64s-restore-%lld", app, (long long) clock_unix_ms());
    q.app = app;
    q.name = *ret_name = need(arena_strdup(a, name));
    return backup_fetch(c, &q);
}

void app_snapshot_drop(struct client *c, char *name) {
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    void *answer;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    client_request_id(c, &id);
    q.request = &id;
    q.name = name;
    if (client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &q.base,
                   &orlop__write_answer__descriptor, &a, &answer, &err) < 0)
        render_message("temporary snapshot %s may not have been removed: %s", name, err.text);
}

static void print_plan(const char *app, const Orlop__SnapRollbackPlan *plan,
                       const struct app_snapshot *how) {
    FILE *out = how->dry_run ? stdout : stderr;
    char age[RENDER_AGE_MAX], services[1024];
    fprintf(out, "%s: the data from %s %s:\n", app, render_age(plan->moment_unix_ms, age),
            how->dry_run ? "would overwrite" : "overwrites");
    for (size_t i = 0; i < plan->n_overwrites; i++)
        fprintf(out, "  %s\n", render_printable(plan->overwrites[i]));
    if (!plan->n_overwrites) fputs("  nothing\n", out);
    str_join(plan->restarts, plan->n_restarts, services, sizeof services);
    fprintf(out, "%s: services to restart: %s\n", app, render_printable(services));
    /* Otherwise swap_follow prints them. */
    for (size_t i = 0; (how->dry_run || how->detach) && i < plan->n_notes; i++)
        fprintf(out, "%s: %s\n", app, render_printable(plan->notes[i]));
}

/* A scheduler without this method would ignore a selection, and overwrite the whole app. */
static int show_plan(struct client *c, const Orlop__SnapRollbackRequest *q,
                     const struct app_snapshot *how, struct arena *a) {
    struct err err = {0};
    void *plan;
    int r = client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK_PLAN, &q->base,
                       &orlop__snap_rollback_plan__descriptor, a, &plan, &err);
    if (r == 0) print_plan(q->app, plan, how);
    if (r != -ENOSYS) return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
    if (!q->n_services && !q->binds && !how->dry_run) return 0;
    return cli_fail(EXIT_FAILED,
                    "this cluster's release can only restore a whole snapshot; upgrade it");
}

static int begin_rollback(struct client *c, Orlop__SnapRollbackRequest *q,
                          const struct app_snapshot *how, struct arena *a) {
    int r = how->backup ? app_snapshot_fetch(c, q->app, how->backup, a, &q->snapshot) : 0;
    if (r) return r;
    if (*q->snapshot) r = show_plan(c, q, how, a);
    if (!r && !how->dry_run)
        r = client_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, &q->base);
    if (how->backup) app_snapshot_drop(c, q->snapshot);
    return r;
}

int app_snapshot_rollback(struct cli *cli, struct client *c, const struct app_snapshot *how) {
    Orlop__SnapRollbackRequest q = ORLOP__SNAP_ROLLBACK_REQUEST__INIT;
    auto_free char *app = how->app ? need(mem_strdup(how->app)) : NULL;
    int r = app ? 0 : project_app(cli, how->snapshot != NULL, &app);
    if (r) return r;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    if (how->snapshot) q.snapshot = how->snapshot;
    if (how->path) q.path = need(arena_strdup(&a, how->path));
    for (size_t len = strlen(q.path); len > 1 && q.path[len - 1] == '/';) q.path[--len] = 0;
    q.services = how->services;
    q.n_services = how->n_services;
    q.binds = how->binds;
    q.undo = how->undo;
    q.accept = how->accept;
    if (app)
        q.app = app;
    else
        r = find_app_of(c, &a, &q);
    const Orlop__App *before =
        !r && !how->undo && !how->accept ? app_changes_fetch(c, q.app, 0, &a) : NULL;
    if (!r) r = begin_rollback(c, &q, how, &a);
    if (how->dry_run) return r;
    if (!r && !how->detach && !how->accept) r = swap_follow(c, q.app, how->undo, how->timeout_s);
    /* Also after a failure, which a restored secret may explain. */
    if (before) app_changes_warn(before, app_changes_fetch(c, q.app, 0, &a));
    return r;
}
