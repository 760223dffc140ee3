// SPDX-License-Identifier: Apache-2.0
#include "up.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/route_compat.h"
#include "cli/client/state_version.h"
#include "cli/compose/pre_start.h"
#include "cli/output/render.h"
#include "deploy.h"
#include "orphans.h"
#include "proto/base/mem.h"
#include "proto/model/service_diff.h"

Orlop__Service *up_find_service(const Orlop__App *app, const char *name, size_t len) {
    for (size_t i = 0; i < app->n_services; i++)
        if (strlen(app->services[i]->name) == len && memcmp(app->services[i]->name, name, len) == 0)
            return app->services[i];
    return NULL;
}

void up_find_failed(const Orlop__AppStatusAnswer *status, const Orlop__App *app,
                    const struct strv *only, struct strv *ret) {
    for (size_t i = 0; status && i < status->n_services; i++) {
        const Orlop__ServiceStatus *s = status->services[i];
        if ((!s->failed && !deploy_update_failed(s)) ||
            !up_find_service(app, s->service, strlen(s->service)))
            continue;
        if (only->n == 0 || strv_has(only, s->service)) ensure(strv_add(ret, s->service) == 0);
    }
}

/* *ret: the app before it is written; NULL: there is none. `down -v -d` ends first: taken back, it
 * would leave the app on its old data. */
static int look_before(struct client *c, const struct up *up, char *app, struct arena *a,
                       const Orlop__AppStatusAnswer **ret) {
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = app;
    void *answer;
    if (client_try(c, ORLOP__METHOD__APP_STATUS, &q.base, &orlop__app_status_answer__descriptor, a,
                   &answer, NULL) < 0)
        return 0;
    const Orlop__AppStatusAnswer *status = answer;
    if (!status->removing_volumes || up->images.dry_run) {
        *ret = status;
        return 0;
    }
    fprintf(stderr, "orlop: %s is being removed with its volumes: waiting to redeploy it\n", app);
    return deploy_follow_removal(c, app, up->timeout_s);
}

bool up_is_named(const struct args *args, const char *service) {
    for (int i = 0; i < args->n; i++)
        if (str_eq(args->operands[i], service)) return true;
    return false;
}

/* What is replaced although it did not change: what has failed, or, by force, the services named and not
 * what they depend on. */
static void choose_recreated(const struct up *up, const struct args *args, const Orlop__App *app,
                             const Orlop__AppStatusAnswer *before, const struct strv *only,
                             struct strv *ret) {
    if (!up->force_recreate) up_find_failed(before, app, only, ret);
    for (int i = 0; up->force_recreate && i < args->n; i++)
        ensure(strv_add(ret, args->operands[i]) == 0);
    if (up->force_recreate) ensure(pre_start_select(app, ret) == 0);
    for (size_t i = 0; up->recreate_deps && i < only->n; i++)
        if (!up_is_named(args, only->v[i]) && !strv_has(ret, only->v[i]))
            ensure(strv_add(ret, only->v[i]) == 0);
    for (size_t i = 0; up->force_recreate && !args->n && i < app->n_services; i++)
        ensure(strv_add(ret, app->services[i]->name) == 0);
}

static void say_written(const char *app, const Orlop__AppApplyAnswer *done) {
    fprintf(stderr, "%s: revision %llu%s", app, (unsigned long long) done->revision,
            done->changed   ? " written"
            : done->started ? ", unchanged"
                            : ", nothing changed");
    if (done->started)
        fprintf(stderr, "; %u container%s started again", done->started,
                done->started == 1 ? "" : "s");
    fputc('\n', stderr);
}

static const Orlop__App *read_revision(struct client *c, char *app, uint64_t revision,
                                       struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    void *response;
    q.app = app;
    q.revision = revision;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, &q.base, &orlop__app_spec_answer__descriptor, a,
                       &response, NULL);
    return r < 0 ? NULL : ((const Orlop__AppSpecAnswer *) response)->app;
}

/* Compares stored revisions, because the scheduler completes and merges the manifest that was sent. */
static void print_changes(struct client *c, char *app, uint64_t from, uint64_t to) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    char list[SERVICE_DIFF_MAX];
    const Orlop__App *before = read_revision(c, app, from, &a);
    const Orlop__App *after = before ? read_revision(c, app, to, &a) : NULL;
    for (size_t i = 0; after && i < after->n_services; i++)
        if (service_diff(before, after, after->services[i]->name, list))
            render_message("  %s: %s changed", after->services[i]->name, list);
}

/* What the scheduler alone can refuse, as what a tenant must not have, gets its place in the file like all else. */
static int say_refused(const struct up *up, const char *text) {
    static const char lead[] = "service ";
    const char *file;
    unsigned line, column;
    if (!str_starts(text, lead)) return cli_fail(EXIT_MANIFEST, "%s", text);
    const char *name = text + strlen(lead);
    auto_free char *path = need(mem_printf("services.%.*s", (int) strcspn(name, ": "), name));
    if (!compose_locate(up->images.project, path, &file, &line, &column))
        return cli_fail(EXIT_MANIFEST, "%s", text);
    return cli_fail(EXIT_MANIFEST, "%s:%u:%u: %s", file, line, column, text);
}

/* --no-recreate: what has containers keeps the definition that they were made of. */
static int keep_definitions(struct client *c, const struct up *up, Orlop__App *app,
                            struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    void *answer;
    if (!up->no_recreate || !up->before || !up->before->exists || up->before->removing) return 0;
    q.app = app->name;
    int r = client_call(c, ORLOP__METHOD__APP_SPEC, &q.base, &orlop__app_spec_answer__descriptor, a,
                        &answer);
    if (r) return r;
    const Orlop__App *old = ((const Orlop__AppSpecAnswer *) answer)->app;
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i], *was = up_find_service(old, s->name, strlen(s->name));
        if (!was) continue;
        was->replicas = s->replicas;
        was->schedule = s->schedule;
        was->autoscale = s->autoscale;
        was->canary = s->canary;
        was->routes = s->routes;
        was->n_routes = s->n_routes;
        was->unread_labels = s->unread_labels;
        app->services[i] = was;
    }
    return 0;
}

void up_leave_orphans(const Orlop__AppStatusAnswer *before, const Orlop__App *app,
                      const struct strv *keep, struct strv *only, struct strv *ret) {
    auto_strv struct strv file = {0};
    for (size_t i = 0; i < keep->n; i++) ensure(strv_add(&file, keep->v[i]) == 0);
    for (size_t i = 0; i < app->n_services; i++)
        ensure(strv_add(&file, app->services[i]->name) == 0);
    orphans_find(before, &file, ret);
    if (!ret->n || only->n) return;
    for (size_t i = 0; i < app->n_services; i++)
        ensure(strv_add(only, app->services[i]->name) == 0);
}

static void leave_orphans(const struct up *up, const Orlop__App *app, const struct strv *keep,
                          struct strv *only) {
    auto_strv struct strv orphans = {0};
    up_leave_orphans(up->before, app, keep, only, &orphans);
    orphans_warn(&orphans);
}

int up_write(struct client *c, struct up *up, const struct args *args, Orlop__App *app,
             const struct strv *only, const struct strv *keep, struct arena *a) {
    int r = look_before(c, up, app->name, a, &up->before);
    if (!r) r = route_compat_check(c, app, a);
    if (!r) r = client_check_app_supported(c, app);
    if (!r) r = keep_definitions(c, up, app, a);
    if (r) return r;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    q.app = app;
    q.files = need(compose_files(up->images.project, a));
    struct strv touched = {0};
    for (size_t i = 0; i < only->n; i++) ensure(strv_add(&touched, only->v[i]) == 0);
    q.remove_orphans = up->remove_orphans;
    if (!up->remove_orphans) leave_orphans(up, app, keep, &touched);
    q.only = touched.v;
    q.n_only = touched.n;
    q.renew_volumes = up->renew_volumes;
    q.keep = keep->v;
    q.n_keep = keep->n;
    struct strv recreated = {0}, ranked = {0};
    ensure(compose_ranked(up->images.project, &ranked) == 0);
    q.ranked = ranked.v;
    q.n_ranked = ranked.n;
    choose_recreated(up, args, app, up->before, only, &recreated);
    q.force_recreate = recreated.v;
    q.n_force_recreate = recreated.n;
    q.only_failed = !up->force_recreate && !up->recreate_deps;
    q.start = !up->creates;
    q.create = up->creates;
    q.has_timeout = up->attached.timeout != NULL;
    q.timeout_ms = up->timeout_ms;
    if (up->images.dry_run) {
        Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
        dry.apply = &q;
        r = dry_run_preview(c, &dry);
        strv_fini(&recreated);
        strv_fini(&ranked);
        strv_fini(&touched);
        return r;
    }
    void *answer;
    struct err err = {0};
    r = client_try(c, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__app_apply_answer__descriptor, a,
                   &answer, &err);
    strv_fini(&recreated);
    strv_fini(&ranked);
    strv_fini(&touched);
    if (r == -EINVAL) return say_refused(up, err.text);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    const Orlop__AppApplyAnswer *done = answer;
    for (size_t i = 0; i < done->n_warnings; i++)
        render_message("orlop: warning: %s", done->warnings[i]);
    say_written(app->name, done);
    if (done->changed && up->before && up->before->exists)
        print_changes(c, app->name, up->before->revision, done->revision);
    up->revision = done->revision;
    return 0;
}
