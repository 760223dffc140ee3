// SPDX-License-Identifier: Apache-2.0
/* Restores an app, some of its services or one path. A backup or a file first becomes a temporary snapshot. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "app_revisions.h"
#include "cli/client/hint.h"
#include "cli/core/consent.h"
#include "cli/core/project.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/model/restore_operand.h"
#include "proto/model/snapshot_names.h"
#include "proto/model/zone.h"
#include "restore.h"

struct app_restore {
    struct cli *cli;
    struct client *client;
    struct arena *arena;
    const struct restore_app *how;
    Orlop__SnapRollbackRequest request;
    bool temporary; /* the request's snapshot exists only for this restore */
};

/* --- the source ------------------------------------------------------------------------------ */

static int set_app_from_snapshot(struct client *c, struct arena *a,
                                 Orlop__SnapRollbackRequest *of) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    Orlop__SnapListAnswer *answer;
    q.name = of->snapshot;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, a, &answer);
    const Orlop__SnapListAnswer *m = r ? NULL : answer;
    if (m && m->n_snapshots) of->app = m->snapshots[0]->app;
    return r;
}

int restore_fetch_backup_snapshot(struct client *c, const char *app, const struct restore_app *how,
                                  struct arena *a, const char **ret_name) {
    Orlop__BackupFetchRequest q = ORLOP__BACKUP_FETCH_REQUEST__INIT;
    char name[SNAP_TEMPORARY_NAME_MAX];
    if (!str_eq(how->backup, "latest") &&
        (str_to_u64(how->backup, UINT64_MAX, &q.backup) < 0 || !q.backup))
        return cli_fail(EXIT_USAGE, "a backup needs a number from 'orlop backup ls', or 'latest'");
    q.app = app;
    q.name = *ret_name = need(arena_strdup(a, snap_temporary_name(name)));
    q.single_use = true;
    q.services = how->services;
    q.n_services = how->n_services;
    if (how->path) q.path = how->path;
    if (how->node) q.node = how->node;
    return backup_fetch(c, &q);
}

void restore_remove_temp_snapshot(struct client *c, const char *name) {
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    Orlop__WriteAnswer *answer;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    client_request_id(c, &id);
    q.request = &id;
    q.name = name;
    if (client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &q, &a, &answer, &err) < 0)
        render_message("temporary snapshot %s may not have been removed: %s", name, err.text);
}

static int import_file_as_temp_snapshot(struct app_restore *x) {
    char name[SNAP_TEMPORARY_NAME_MAX];
    struct import_choice choice = x->how->import;
    const Orlop__SnapInfo *m = NULL;
    choice.name = snap_temporary_name(name);
    int r = snapshot_import_file(x->cli, x->how->file, &choice, x->arena, &m);
    if (r) return r;
    x->temporary = true;
    x->request.snapshot = m->name;
    if (*x->request.app && !str_eq(x->request.app, m->app))
        return cli_fail(EXIT_FAILED, "%s has the data of app %s, not of %s", x->how->file,
                        render_printable(m->app), x->request.app);
    x->request.app = m->app;
    return 0;
}

static int prepare_source_snapshot(struct app_restore *x) {
    Orlop__SnapRollbackRequest *q = &x->request;
    if (x->how->file) return import_file_as_temp_snapshot(x);
    if (x->how->snapshot) {
        q->snapshot = x->how->snapshot;
        return *q->app ? 0 : set_app_from_snapshot(x->client, x->arena, q);
    }
    int r = restore_fetch_backup_snapshot(x->client, q->app, x->how, x->arena, &q->snapshot);
    x->temporary = r == 0;
    return r;
}

/* --- the plan -------------------------------------------------------------------------------- */

static bool may_lose_current_data(const struct restore_app *how,
                                  const Orlop__SnapRollbackPlan *plan) {
    return how->keep && !plan->replaces_nothing && (!*plan->keep_as || *plan->keep_risk);
}

static bool needs_confirmation(const struct restore_app *how) {
    return !how->dry_run && !how->yes && isatty(STDIN_FILENO);
}

static void print_whether_old_data_is_kept(FILE *out, const struct app_restore *x,
                                           const Orlop__SnapRollbackPlan *plan) {
    const char *app = x->request.app;
    if (plan->replaces_nothing) return;
    if (!x->how->keep || !*plan->keep_as)
        fprintf(out, "%s: warning: the current data will not be kept\n", app);
    else if (*plan->keep_risk)
        fprintf(out, "%s: warning: the current data will not be kept unless it fits: %s\n", app,
                render_printable(plan->keep_risk));
    else
        fprintf(out, "%s: the current data will be kept as snapshot %s\n", app,
                render_printable(plan->keep_as));
}

static void print_plan(const struct app_restore *x, const Orlop__SnapRollbackPlan *plan) {
    const struct restore_app *how = x->how;
    const char *app = x->request.app;
    FILE *out = how->dry_run ? stdout : stderr;
    char age[RENDER_AGE_MAX], time[ZONE_TEXT_MAX], services[1024];
    fprintf(out, "%s: the source is %s %s, saved at %s\n", app,
            how->backup ? "backup"
            : how->file ? "file"
                        : "snapshot",
            how->backup ? how->backup
            : how->file ? how->file
                        : how->snapshot,
            zone_format(&(struct zone){0}, plan->moment_unix_ms / 1000, time));
    fprintf(out, "%s: the data from %s %s:\n", app, render_age(plan->moment_unix_ms, age),
            how->dry_run ? "would overwrite" : "overwrites");
    for (size_t i = 0; i < plan->n_overwrites; i++)
        fprintf(out, "  %s\n", render_printable(plan->overwrites[i]));
    if (!plan->n_overwrites) fputs("  nothing\n", out);
    str_join(plan->restarts, plan->n_restarts, services, sizeof services);
    if (plan->n_restarts)
        fprintf(out, "%s: services to restart: %s\n", app, render_printable(services));
    str_join(plan->reruns, plan->n_reruns, services, sizeof services);
    if (plan->n_reruns)
        fprintf(out, "%s: one-shot services that run again on the restored data: %s\n", app,
                render_printable(services));
    /* In the other cases, swap_follow prints the notes. */
    for (size_t i = 0;
         (how->dry_run || how->detach || needs_confirmation(how)) && i < plan->n_notes; i++)
        fprintf(out, "%s: %s\n", app, render_printable(plan->notes[i]));
    if (how->dry_run && how->path && !how->backup && !plan->path_checked)
        fprintf(out, "%s: warning: could not check that the source has this path\n", app);
    print_whether_old_data_is_kept(out, x, plan);
    for (size_t i = 0; i < plan->n_warnings; i++)
        fprintf(out, "%s: warning: %s\n", app, render_printable(plan->warnings[i]));
}

static int request_plan(const struct app_restore *x, struct arena *a,
                        const Orlop__SnapRollbackPlan **ret, struct err *err) {
    Orlop__SnapRollbackPlan *plan = NULL;
    Orlop__SnapRollbackRequest q = x->request;
    q.keep_as = (char[]){""}; /* it asks for a name */
    int r =
        client_try(x->client, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK_PLAN, &q, a, &plan, err);
    *ret = plan;
    return r;
}

/* Each request for the plan keeps a temporary snapshot from expiring. The restore itself reports a lasting error. */
static void keep_temp_snapshot_alive(void *ctx) {
    const Orlop__SnapRollbackPlan *plan;
    struct err err = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    (void) request_plan(ctx, &a, &plan, &err);
}

static int find_snapshot(const struct app_restore *x, const char *name) {
    Orlop__SnapListRequest list = ORLOP__SNAP_LIST_REQUEST__INIT;
    Orlop__SnapListAnswer *answer;
    list.name = name;
    return client_try(x->client, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &list, x->arena, &answer,
                      &(struct err){0});
}

/* Plans of the same second offer the same name, so another restore may have used it while the user was asked. */
static void replace_used_snapshot_name(struct app_restore *x) {
    Orlop__SnapRollbackRequest *q = &x->request;
    const Orlop__SnapRollbackPlan *plan;
    if (!*q->keep_as || find_snapshot(x, q->keep_as) < 0) return;
    if (request_plan(x, x->arena, &plan, &(struct err){0}) < 0 || !*plan->keep_as) return;

    q->keep_as = plan->keep_as;
    print_whether_old_data_is_kept(stderr, x, plan);
}

static int show_and_confirm_plan(struct app_restore *x) {
    Orlop__SnapRollbackRequest *q = &x->request;
    const Orlop__SnapRollbackPlan *plan;
    struct err err = {0};
    /* For a backup, the download has already checked that the path exists. */
    q->check_path = !x->how->backup;
    int r = request_plan(x, x->arena, &plan, &err);
    q->check_path = false;
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    print_plan(x, plan);
    if (x->how->keep) q->keep_as = plan->keep_as;
    q->keep_optional = may_lose_current_data(x->how, plan);

    /* Without a question here, the write is refused for such consequences, and says how to allow them. */
    const bool asks = needs_confirmation(x->how);
    const bool is_refused = (asks || x->how->dry_run) &&
                            consent_print_refused(plan->consequences, plan->n_consequences);
    if (is_refused && x->how->dry_run) {
        (void) consent_explain_refusal(plan->consequences, plan->n_consequences, &err);
        return cli_fail(EXIT_FAILED, "%s", err.text);
    }
    if (!asks) return 0;

    r = prompt_confirm(keep_temp_snapshot_alive, x, SNAP_TEMPORARY_IDLE_MS / 12);
    if (r) return r;
    replace_used_snapshot_name(x);
    consent_grant(plan->consequences, plan->n_consequences, plan->plan);
    if (q->keep_optional) consent_allow_kind(CONSEQUENCE_DATA_LOSS); /* the plan has said so */
    return 0;
}

/* --- the restore ----------------------------------------------------------------------------- */

static void print_how_to_recover_old_data(const struct app_restore *x, bool restored) {
    const Orlop__SnapRollbackRequest *q = &x->request;
    const int r = find_snapshot(x, q->keep_as);
    if (r == 0)
        render_message("%s: to get the replaced data back, run '%s restore %s%s%s --from %s%s%s'%s",
                       q->app, hint_command(), q->app, *q->path ? " " : "",
                       *q->path ? q->services[0] : "", q->keep_as, *q->path ? " --path " : "",
                       q->path, *q->path ? " (if that path existed)" : "");
    else if (r == -ENOENT && restored)
        render_message("%s: %s", q->app,
                       q->keep_optional ? "the replaced data was not kept"
                                        : "there was no data to keep");
}

static int restore_from_source(struct app_restore *x) {
    Orlop__SnapRollbackRequest *q = &x->request;
    struct client *c = x->client;
    int r = prepare_source_snapshot(x);
    if (!r) r = show_and_confirm_plan(x);
    const bool begins = !r && !x->how->dry_run;
    const Orlop__App *before = NULL;
    if (begins) r = app_changes_fetch_revision(c, q->app, 0, x->arena, &before);
    /* The newest revision may have been rejected. */
    const Orlop__App *accepted = before ? app_changes_try_accepted(c, q->app, x->arena) : NULL;
    if (begins && !r) r = client_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, q);
    if (x->temporary) restore_remove_temp_snapshot(c, q->snapshot);
    if (r || !begins || x->how->detach) return r;
    r = swap_follow_restore(c, q->app, accepted ? accepted : before, false, x->how->timeout_s);
    if (*q->keep_as && (!r || r == EXIT_DEPLOYMENT)) print_how_to_recover_old_data(x, r == 0);
    return r;
}

/* The app may have been removed. A name that is both an app and a service means the app, unless -p is given. */
static int operand_is_app(const struct app_restore *x, const char *name, bool *ret) {
    const Orlop__App *app = NULL;
    bool is_service = false;
    int r = 0;
    if (!x->how->undo && !x->how->accept)
        r = app_is_current_service(x->cli, x->client, name, x->arena, &is_service);
    if (is_service && !x->cli->project.name)
        r = app_changes_fetch_revision(x->client, name, 0, x->arena, &app);
    *ret = !is_service || app;
    return r;
}

int restore_app(struct cli *cli, struct client *c, const struct usage *u, const struct args *args,
                struct restore_app *how) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct app_restore x = {.cli = cli,
                            .client = c,
                            .arena = &a,
                            .how = how,
                            .request = ORLOP__SNAP_ROLLBACK_REQUEST__INIT};
    Orlop__SnapRollbackRequest *q = &x.request;
    bool names_app = false;
    const bool may_name_app = args->n && !restore_operand_is_only_volume(args->operands[0]);
    int r = may_name_app ? operand_is_app(&x, args->operands[0], &names_app) : 0;
    if (!r && names_app) r = project_check_operand(cli, args->operands[0]);
    if (r) return r;
    q->services = how->services = args->operands + names_app;
    q->n_services = how->n_services = (size_t) args->n - names_app;
    if (how->path && how->n_services != 1)
        return args_error(u, "--path needs exactly one SERVICE or VOLUME");
    auto_free char *app = names_app ? need(mem_strdup(args->operands[0])) : NULL;
    if (!app) r = project_app(cli, how->snapshot || how->file, &app);
    if (r) return r;
    if (app) q->app = app;
    if (how->path) q->path = how->path;
    for (size_t len = strlen(q->path); len > 1 && q->path[len - 1] == '/';)
        str_writable(q->path)[--len] = 0;
    q->binds = how->binds;
    q->undo = how->undo;
    q->accept = how->accept;
    if (!how->undo && !how->accept) return restore_from_source(&x);
    const Orlop__App *before = NULL;
    if (how->undo) r = app_changes_fetch_revision(c, q->app, 0, &a, &before);
    if (!r) r = client_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_ROLLBACK, q);
    if (!r && how->accept) render_message("%s: accepted; it can no longer be undone", q->app);
    return r || how->detach || how->accept
               ? r
               : swap_follow_restore(c, q->app, before, true, how->timeout_s);
}
