// SPDX-License-Identifier: Apache-2.0
#include "app_revisions.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/images/image_pull.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/deploy.h"
#include "cli/operations/up/revisions.h"
#include "cli/operations/up/rollback_images.h"
#include "cli/operations/up/up.h"
#include "cli/output/render.h"
#include "history.pb-c.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "restore.h"

static const struct usage rollback_usage = {
    .line = "app rollback [OPTIONS] [APP] [SERVICE...]",
    .summary = "Roll back to an older revision and wait until it runs. Without --to, the target\n"
               "is the revision that served before a failed update, or else the newest one that\n"
               "did not fail, was not rolled back, and differs in more than replica counts.\n"
               "With SERVICEs, roll back only those.\n"
               "Volume data is unchanged unless --snapshot or --backup is given;\n"
               "those are older forms of 'orlop restore', and do not keep the replaced data.",
    .examples = "orlop app rollback shop\n"
                "orlop app rollback shop api --to 3",
    .max = -1};

/* REVISION 0: the newest. 0 or an exit code. */
static int get(struct client *c, char *app, uint64_t revision, struct arena *a,
               const Orlop__AppSpecAnswer **ret) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.revision = revision;
    q.as_accepted = revision != 0;
    Orlop__AppSpecAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__APP_SPEC, &q, a, &answer);
    if (!r) *ret = answer;
    return r;
}

static int fail_no_service(const char *name) {
    if (*name && !name[strspn(name, "0123456789")])
        return cli_fail(EXIT_NOT_FOUND, "no such service '%s'; to select a revision, use --to %s",
                        name, name);
    return cli_fail(EXIT_NOT_FOUND, "no such service '%s'", name);
}

static int find(struct client *c, char *app, const struct args *names, struct arena *a,
                const Orlop__AppSpecAnswer **ret) {
    const Orlop__AppSpecAnswer *newest;
    const Orlop__AppStatusAnswer *status;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    int r = get(c, app, 0, a, &newest);
    if (!r) r = client_call(c, ORLOP__METHOD__APP_STATUS, &q, a, &status);
    uint64_t good = r ? 0 : revisions_find_last_good(status, newest, names);
    if (good) return get(c, app, good, a, ret);
    for (size_t i = 1; !r && i < newest->n_kept; i++) {
        r = get(c, app, newest->kept[i], a, ret);
        if (!r && revisions_is_rollback_target(newest, *ret, names)) return 0;
    }
    if (r) return r;
    for (int i = 0; i < names->n; i++)
        if (!revisions_find_service(newest->app, names->operands[i]))
            return fail_no_service(names->operands[i]);
    return cli_fail(EXIT_NOT_FOUND,
                    "%s has no earlier revision that changes %s and did not fail or get rolled "
                    "back; see 'orlop app history'",
                    app, names->n ? names->operands[0] : "anything");
}

int app_is_current_service(struct cli *cli, struct client *c, const char *service, struct arena *a,
                           bool *ret) {
    struct compose_project *p = NULL;
    bool there = cli->project.name || project_load_quietly(cli, NULL, &p) == 0;
    const char *name = cli->project.name ? cli->project.name : there ? compose_name(p) : NULL;
    char *own = name ? need(arena_strdup(a, name)) : NULL;
    compose_project_free(p);
    const Orlop__App *here = NULL;
    const int r = own ? app_changes_fetch_revision(c, own, 0, a, &here) : 0;
    *ret = here && revisions_find_service(here, service);
    return r;
}

/* The first of NAMES is the app's, unless the current app has a service of that name. */
static int begins_with_app(struct cli *cli, struct client *c, const struct args *names,
                           struct arena *a, bool *ret) {
    const Orlop__App *app = NULL;
    bool is_service = false;
    int r = names->n ? app_changes_fetch_revision(c, names->operands[0], 0, a, &app) : 0;
    if (app) r = app_is_current_service(cli, c, names->operands[0], a, &is_service);
    *ret = app && !is_service;
    return r;
}

static int preview(struct client *c, Orlop__AppApplyRequest q, uint64_t target) {
    Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    dry.apply = &q;
    dry_run_print("App", q.app->name, "Rolled back to revision %llu", (unsigned long long) target);
    return dry_run_preview(c, &dry);
}

static bool was_superseded(struct client *c, const Orlop__AppSpecAnswer *old, struct arena *a) {
    Orlop__AppHistoryRequest q = ORLOP__APP_HISTORY_REQUEST__INIT;
    const Orlop__AppHistory *h;
    q.app = old->app->name;
    if (client_try(c, ORLOP__HISTORY_METHOD__APP_HISTORY, &q, a, &h, NULL) < 0) return false;
    for (size_t i = 0; i < h->n_revisions; i++)
        if (h->revisions[i]->revision == old->revision) return h->revisions[i]->n_superseded > 0;
    return false;
}

static void warn_unaccepted(struct client *c, const Orlop__AppSpecAnswer *old,
                            const struct args *names, struct arena *a) {
    const bool superseded = old->n_failed && was_superseded(c, old, a);
    for (size_t i = 0; i < old->n_failed; i++)
        if (!names->n || up_is_service_in_args(names, old->failed[i]))
            fprintf(stderr, "orlop: warning: service %s %s in revision %llu\n", old->failed[i],
                    superseded ? "was superseded before it was accepted" : "failed",
                    (unsigned long long) old->revision);
}

static int check_images(struct client *c, struct rollback_images x) {
    struct registry_auths auths;
    struct err ignored = {0};
    while (rollback_images_next(&x)) {
        if (x.request.ask && registry_auths_open(&auths, &ignored) == 0) {
            x.request.login = image_find_registry_login(&auths, x.request.name, x.arena);
            registry_auths_close(&auths);
        }
        const int r =
            client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &x.request, x.arena, &x.response, &x.error);
        if (r < 0 && cli_exit_of(r) == EXIT_INTERRUPTED) return EXIT_INTERRUPTED;
        if (r < 0 && r != -ENOENT && x.request.ask)
            render_message("orlop: warning: no available node has %s, and its pull may fail: %s",
                           x.request.name, x.error.text);
    }
    return x.error.code ? cli_fail(EXIT_NOT_FOUND, "%s", x.error.text) : 0;
}

static int apply(struct client *c, const Orlop__AppSpecAnswer *old, const struct args *names,
                 bool dry_run, struct arena *a, uint64_t *ret_revision) {
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    for (int i = 0; i < names->n; i++)
        if (!revisions_find_service(old->app, names->operands[i]))
            return cli_fail(EXIT_NOT_FOUND, "revision %llu has no service %s",
                            (unsigned long long) old->revision, names->operands[i]);
    q.app = old->app;
    q.skip_canary = true;
    q.remove_orphans = names->n == 0;
    q.only = names->operands;
    q.n_only = (size_t) names->n;
    warn_unaccepted(c, old, names, a);
    if (dry_run) return preview(c, q, old->revision);
    const Orlop__AppApplyAnswer *done;
    int r = client_call_write(c, ORLOP__METHOD__APP_APPLY, &q, a, &done);
    if (r) return r;
    *ret_revision = done->revision;
    fprintf(stderr, "%s: revision %llu %s revision %llu\n", old->app->name,
            (unsigned long long) done->revision, done->changed ? "restores" : "already matches",
            (unsigned long long) old->revision);
    for (size_t i = 0; i < done->n_warnings; i++)
        fprintf(stderr, "orlop: warning: %s\n", done->warnings[i]);
    return 0;
}

static int to_revision(struct cli *cli, struct args args, uint32_t to, bool detach, bool dry_run,
                       uint32_t timeout_s) {
    uint64_t revision = 0;
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    const Orlop__AppSpecAnswer *old = NULL;
    struct args services = args;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    bool names_app = false;
    if (!r) r = begins_with_app(cli, c, &args, &a, &names_app);
    if (!r && names_app) {
        app = need(mem_strdup(args.operands[0]));
        services = (struct args){.operands = args.operands + 1, .n = args.n - 1};
    }
    if (!r && !app) r = project_app(cli, false, &app);
    if (!r) r = to ? get(c, app, to, &a, &old) : find(c, app, &services, &a, &old);
    const Orlop__App *before = NULL, *after = NULL;
    if (!r) r = app_changes_fetch_revision(c, app, 0, &a, &before);
    if (!r)
        r = check_images(
            c, (struct rollback_images){
                   .now = before, .target = old->app, .services = &services, .arena = &a});
    if (!r) r = apply(c, old, &services, dry_run, &a, &revision);
    if (!r && dry_run) app_changes_warn_rolled_back_secrets(before, old->app, &services);
    if (r || dry_run) return r;
    /* Not against OLD: the scheduler decides what a rollback of single services restores. */
    if (detach)
        after = app_changes_try_revision(c, app, revision, &a);
    else
        r = app_changes_fetch_revision(c, app, revision, &a, &after);
    app_changes_warn_rolled_back_secrets(before, after, NULL);
    if (r || detach) return r;
    auto_strv struct strv awaited = {0};
    for (size_t i = 0; i < (services.n ? (size_t) services.n : old->app->n_services); i++)
        ensure(strv_add(&awaited,
                        services.n ? services.operands[i] : old->app->services[i]->name) == 0);
    app_changes_list_affected_services(before, after, &awaited, &awaited);
    r = app_changes_list_pending_services(
        c, app, &(struct strv){.v = services.operands, .n = (size_t) services.n}, &awaited);
    if (r) return r;
    return deploy_follow(c, &(struct deploy){.app = app,
                                             .only = awaited.v,
                                             .n_only = awaited.n,
                                             .timeout_s = timeout_s,
                                             .updates = true,
                                             .revision = revision});
}

int app_rollback(struct cli *cli, int argc, char **argv) {
    struct restore_app how = {0};
    uint32_t to = 0;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "to", "REVISION", OPT_NUMBER, &to,
         "revision to roll back to; 0 means the previous release"},
        {0, "snapshot", "SNAPSHOT", OPT_TEXT, &how.snapshot,
         "restore this snapshot's revision and data, replacing the current data"},
        {0, "backup", "NUMBER", OPT_TEXT, &how.backup,
         "the same from a cluster backup, or from the 'latest'"},
        {0, "path", "PATH", OPT_TEXT, &how.path, "restore only this file or directory of SERVICE"},
        {0, "binds", NULL, OPT_FLAG, &how.binds, "also overwrite bind-mounted host paths"},
        {0, "dry-run", NULL, OPT_FLAG, &how.dry_run,
         "only list the containers or data that would be replaced"},
        {0, "undo", NULL, OPT_FLAG, &how.undo,
         "if the restored app failed to start: bring back the previous data"},
        {0, "accept", NULL, OPT_FLAG, &how.accept,
         "if the restored app failed to start: delete the previous data"},
        {'y', "yes", NULL, OPT_FLAG, &how.yes,
         "do not ask before restoring an unreachable node's data"},
        {'d', "detach", NULL, OPT_FLAG, &how.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &how.timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &rollback_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    int sources = (how.snapshot != NULL) + (how.backup != NULL),
        with_files = sources + how.undo + how.accept;
    if (!sources && (how.path || how.binds))
        return args_error(&rollback_usage, "--path and --binds need --snapshot or --backup");
    if (how.dry_run && (how.undo || how.accept))
        return args_error(&rollback_usage, "--undo and --accept have no --dry-run");
    if (!with_files) return to_revision(cli, args, to, how.detach, how.dry_run, how.timeout_s);
    if (with_files > 1 || to)
        return args_error(&rollback_usage,
                          "--to, --snapshot, --backup, --undo and --accept are mutually exclusive");
    if (!sources && args.n > 1)
        return args_error(&rollback_usage, "--undo and --accept apply to the whole app");
    if ((how.snapshot && !*how.snapshot) || (how.path && !*how.path) ||
        (args.n && !*args.operands[0]))
        return args_error(&rollback_usage, "a name must not be empty");
    auto_client struct client *c = NULL;
    r = client_open(cli, &c);
    return r ? r : restore_app(cli, c, &rollback_usage, &args, &how);
}
