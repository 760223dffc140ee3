// SPDX-License-Identifier: Apache-2.0
#include "up.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "app_changes.h"
#include "apply_request.h"
#include "checkout_id.h"
#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/compose/pre_start.h"
#include "cli/core/mode.h"
#include "cli/output/render.h"
#include "deploy.h"
#include "no_recreate.h"
#include "orphans.h"
#include "proto/base/mem.h"
#include "proto/model/service_diff.h"

Orlop__Service *up_find_service(const Orlop__App *app, const char *name, size_t len) {
    for (size_t i = 0; i < app->n_services; i++)
        if (strlen(app->services[i]->name) == len && memcmp(app->services[i]->name, name, len) == 0)
            return app->services[i];
    return NULL;
}

/* *RET is the app's status before the write, or NULL. Waits for a pending `down -v -d`, because
 * cancelling it would leave the app on its old data. */
static int fetch_previous_status(struct client *c, struct up *up, const char *app, struct arena *a,
                                 const Orlop__AppStatusAnswer **ret) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    const Orlop__AppStatusAnswer *status;
    const int r = client_lookup(c, ORLOP__METHOD__APP_STATUS, &q, a, &status);
    up->busy = r == EXIT_FAILED;
    if (!status) return r;
    if (!status->removing_volumes || up->images.dry_run) {
        *ret = status;
        return 0;
    }
    fprintf(stderr, "orlop: %s is being removed with its volumes: waiting to redeploy it\n", app);
    return deploy_follow_removal(c, app, up->timeout_s);
}

bool up_is_service_in_args(const struct args *args, const char *service) {
    for (int i = 0; i < args->n; i++)
        if (str_eq(args->operands[i], service)) return true;
    return false;
}

/* --force-recreate replaces the named services, and --always-recreate-deps their dependencies. */
static void select_services_to_recreate(const struct up *up, const struct args *args,
                                        const Orlop__App *app, const struct strv *only,
                                        struct strv *ret) {
    for (int i = 0; up->force_recreate && i < args->n; i++)
        ensure(strv_add(ret, args->operands[i]) == 0);
    if (up->force_recreate) ensure(pre_start_add_to_selection(app, ret) == 0);
    for (size_t i = 0; up->recreate_deps && i < only->n; i++)
        if (!up_is_service_in_args(args, only->v[i]) && !strv_has(ret, only->v[i]))
            ensure(strv_add(ret, only->v[i]) == 0);
    for (size_t i = 0; up->force_recreate && !args->n && i < app->n_services; i++)
        ensure(strv_add(ret, app->services[i]->name) == 0);
}

static void print_apply_result(const char *app, const Orlop__AppApplyAnswer *done) {
    fprintf(stderr, "%s: revision %llu%s", app, (unsigned long long) done->revision,
            done->changed   ? " written"
            : done->started ? ", unchanged"
                            : ", nothing changed");
    if (done->started)
        fprintf(stderr, "; %u container%s started again", done->started,
                done->started == 1 ? "" : "s");
    fputc('\n', stderr);
}

static bool removes_service(const Orlop__AppApplyRequest *q, const char *name) {
    for (size_t i = 0; i < q->n_keep; i++)
        if (str_eq(q->keep[i], name)) return false;
    return q->remove_orphans && !revisions_find_service(q->app, name);
}

static bool deploys_service(const Orlop__AppApplyRequest *q, const char *name) {
    for (size_t i = 0; i < q->n_only; i++)
        if (str_eq(q->only[i], name)) return true;
    return !q->n_only && revisions_find_service(q->app, name);
}

/* Compares stored revisions, because the scheduler completes and merges the manifest that was sent. After a rejection,
 * the app runs ACCEPTED (otherwise NULL) instead of BEFORE. */
static void print_changes(const Orlop__AppApplyRequest *q, const Orlop__App *accepted,
                          const Orlop__App *before, const Orlop__App *after) {
    const Orlop__App *running = accepted ? accepted : before;
    char list[SERVICE_DIFF_MAX];
    for (size_t i = 0; after && i < after->n_services; i++) {
        const char *name = after->services[i]->name;
        if (!revisions_find_service(running, name))
            render_message("  %s: added", name);
        else if (removes_service(q, name))
            render_message("  %s: removed when the release is accepted", name);
        else if ((!accepted || deploys_service(q, name)) &&
                 service_diff(running, after, name, list))
            render_message("  %s: %s changed", name, list);
    }
    for (size_t i = 0; after && i < running->n_services; i++)
        if (!revisions_find_service(after, running->services[i]->name))
            render_message("  %s: removed", running->services[i]->name);
}

/* Adds the file location to an error that only the scheduler detects, such as a tenant
 * restriction. */
static int report_rejection(const struct up *up, const char *text) {
    char path[APPLY_PATH_MAX];
    const char *file;
    unsigned line, column;
    if (!*apply_request_error_to_compose_key(text, path) ||
        !compose_locate(up->images.project, path, &file, &line, &column))
        return cli_fail(EXIT_MANIFEST, "%s", text);
    return cli_fail(EXIT_MANIFEST, "%s:%u:%u: %s", file, line, column, text);
}

/* Only the scheduler knows whether the newest revision was rejected. A healthy app skips that request. */
static bool last_revision_may_have_failed(const Orlop__AppStatusAnswer *status) {
    for (size_t i = 0; status && i < status->n_services; i++)
        if (status->services[i]->failed || status->services[i]->good_revision) return true;
    return status && *status->revert_reason;
}

/* The revisions are required only if they decide which services the command waits for. */
static int compare_with_previous_revision(struct client *c, struct up *up,
                                          const Orlop__AppApplyRequest *q,
                                          const Orlop__App *accepted) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__App *before, *after = NULL;
    int r = 0;
    if (q->n_only && !up->detach) {
        r = app_changes_fetch_revision(c, q->app->name, up->before->revision, &a, &before);
        if (before) r = app_changes_fetch_revision(c, q->app->name, up->revision, &a, &after);
        app_changes_list_affected_services(accepted ? accepted : before, after,
                                           &(struct strv){.v = q->only, .n = q->n_only},
                                           &up->affected);
    } else {
        before = app_changes_try_revision(c, q->app->name, up->before->revision, &a);
        if (before) after = app_changes_try_revision(c, q->app->name, up->revision, &a);
    }
    print_changes(q, accepted, before, after);
    return r;
}

static int submit_apply_request(struct client *c, struct up *up, Orlop__AppApplyRequest *q,
                                struct arena *a) {
    const Orlop__App *app = q->app;
    if (up->images.dry_run) {
        Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
        dry.apply = q;
        return dry_run_preview_unknown_images(c, &dry,
                                              up->no_recreate ? NULL : up->images.uncertain);
    }
    const Orlop__AppApplyAnswer *done;
    struct err err = {0};
    SCOPED_ARENA(previous, CLIENT_ARENA_MAX);
    const Orlop__App *accepted = last_revision_may_have_failed(up->before)
                                     ? app_changes_try_accepted(c, app->name, &previous)
                                     : NULL;
    int r = client_try(c, ORLOP__METHOD__APP_APPLY, q, a, &done, &err);
    up->busy = r == -EBUSY || r == -EAGAIN || r == -ENOSPC;
    if (r == -EINVAL) return report_rejection(up, err.text);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    print_apply_result(app->name, done);
    up->revision = done->revision;
    up->changed = done->changed;
    return done->changed && up->before && up->before->exists
               ? compare_with_previous_revision(c, up, q, accepted)
               : 0;
}

int up_write(struct client *c, struct up *up, const struct args *args, Orlop__App *app,
             const struct strv *only, const struct strv *keep, struct arena *a) {
    int r = fetch_previous_status(c, up, app->name, a, &up->before);
    if (!r && up->no_recreate) r = no_recreate_keep_deployed(c, up->before, app, a);
    if (r) return r;
    auto_strv struct strv recreate = {0};
    select_services_to_recreate(up, args, app, only, &recreate);
    const struct apply_options options = {
        .project = up->images.project,
        .app = app,
        .before = up->before,
        .only = only,
        .keep = keep,
        .recreate = up->force_recreate || up->recreate_deps ? &recreate : NULL,
        .skip_failed = up->force_recreate,
        .remove_orphans = up->remove_orphans,
        .scale = &up->scale,
        .resets_counts = mode_of(up->images.cli)->allows_harm};
    struct apply_request request;
    if (apply_request_init(&request, &options) < 0) {
        apply_request_fini(&request);
        return cli_fail(EXIT_MANIFEST, "the app is too large");
    }
    orphans_warn(&request.orphans);
    Orlop__AppApplyRequest *q = &request.message;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q->request = &id;
    q->files = need(compose_files(up->images.project, a));
    q->checkout = checkout_id(compose_directory(up->images.project), a);
    q->renew_volumes = up->renew_volumes;
    q->commit = up->images.cli->commit;
    q->start = !up->creates && !q->commit; /* a Git push does not undo `orlop stop` */
    q->create = up->creates;
    q->for_preview = up->for_preview;
    q->has_timeout = up->attached.timeout != NULL;
    q->timeout_ms = up->timeout_ms;
    r = submit_apply_request(c, up, q, a);
    apply_request_fini(&request);
    return r;
}
