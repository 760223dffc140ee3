// SPDX-License-Identifier: Apache-2.0
/* Deploys the checkout as `orlop up -d` would, in a jail. Stopped containers stay stopped. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "ci_images.h"
#include "cli/client/open.h"
#include "cli/compose/pre_start.h"
#include "cli/core/project.h"
#include "cli/images/image_pull.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/up.h"
#include "promoted_images.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"
#include "worker.h"

struct outcome {
    uint64_t revision;
    bool changed;
    bool temporary; /* the failure is not caused by the commit */
    bool outage;    /* its cause is a registry that is unavailable */
    bool awaits_image;
    bool sops_values_differ;
};

struct pipeline_run {
    const Orlop__SourceJob *job;
    Orlop__Commit *commit;
    struct outcome *outcome; /* shared with the worker */
};

/* Without a build, the service would keep the image of an earlier commit. An image of a registry can be pulled instead. */
static int check_builds_allowed(const Orlop__SourceSettings *m, struct compose_project *p,
                                const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        const struct compose_build *b;
        if (!compose_pull_of(p, s->name).built) continue;
        if (!source_builds(m) && !strchr(s->image, '/'))
            return cli_fail(
                EXIT_NOT_PERMITTED,
                "service %s has `build`; to allow that, add the source again with --replace and "
                "--build",
                s->name);
        if (source_builds(m) && compose_build_of(p, s->name, &b) == 0 &&
            (compose_is_git_url(b->context) || b->ssh))
            return cli_fail(EXIT_MANIFEST,
                            "service %s: a source cannot build from a Git URL or with `ssh`; use a "
                            "submodule",
                            s->name);
    }
    return 0;
}

static bool has_issue(const struct compose_project *p, const char *kind) {
    const struct compose_issue *issues;
    for (size_t i = 0, n = compose_issues(p, &issues); i < n; i++)
        if (str_eq(issues[i].kind, kind)) return true;
    return false;
}

/* An unset variable is an error here: a .env that Git ignores would otherwise empty a running app's passwords. */
static int check_no_unset_variables(const struct compose_project *p) {
    const struct compose_issue *issues;
    for (size_t i = 0, n = compose_issues(p, &issues); i < n; i++)
        if (str_eq(issues[i].kind, "unset"))
            return cli_fail(EXIT_MANIFEST,
                            "%.*s; store it with `orlop env set`, or write ${NAME:-}",
                            (int) strcspn(issues[i].text, ":"), issues[i].text);
    return 0;
}

/* An unset variable in `environment: [NAME]` is an error only if the running service has it. */
static int check_service_keeps_variables(const Orlop__Service *before, const Orlop__Service *s) {
    const struct strv unset = {.v = s->unset_environment, .n = s->n_unset_environment};
    for (size_t i = 0; str_eq(before->name, s->name) && i < before->n_environment; i++)
        if (strv_has(&unset, before->environment[i]->key))
            return cli_fail(
                EXIT_MANIFEST,
                "service %s would lose its variable %.100s; store it with `orlop env set`", s->name,
                before->environment[i]->key);
    return 0;
}

static int check_app_keeps_variables(struct client *c, const Orlop__App *app, bool *ret_unknown) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    const Orlop__AppSpecAnswer *accepted;
    q.app = app->name;
    q.as_accepted = true;
    int r = client_lookup(c, ORLOP__METHOD__APP_SPEC, &q, &a, &accepted);
    *ret_unknown = r == EXIT_FAILED;
    const Orlop__App *before = accepted ? accepted->app : NULL;
    for (size_t i = 0; before && i < before->n_services; i++)
        for (size_t k = 0; !r && k < app->n_services; k++)
            r = check_service_keeps_variables(before->services[i], app->services[k]);
    return r;
}

static int get_images(const struct pipeline_run *run, const struct app_images *how, Orlop__App *app,
                      struct arena *a) {
    const int r = app_images_pull_or_build(how, app, a);
    run->outcome->outage = r && image_pull_has_met_outage();
    const bool may_wait =
        run->job->settings->image_wait_seconds && !run->job->promotion && !run->outcome->outage;
    if (!may_wait || (r && r != EXIT_MANIFEST)) return r;

    const int checked = ci_images_check(how->client, how->project, app, run->commit->id,
                                        &run->outcome->awaits_image);
    return checked ? checked : r;
}

static int deploy_project(struct cli *cli, const struct pipeline_run *run,
                          struct compose_project *p) {
    static const struct strv all = {0};
    const Orlop__Promotion *promotion = run->job->promotion;
    const bool builds = source_builds(run->job->settings) && !promotion;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_client struct client *c = NULL;
    auto_strv struct strv keep = {0};
    Orlop__App *app = NULL;
    int r = compose_to_manifest(p, &a, &app) < 0 ? EXIT_MANIFEST : 0;
    compose_print_issues(p, stderr);
    ensure(compose_inactive(p, &keep) == 0);
    if (!r) r = check_no_unset_variables(p);
    if (!r)
        r = promotion ? promoted_images_pin(promotion, p, app)
                      : check_builds_allowed(run->job->settings, p, app);
    if (!r) r = client_open(cli, &c);
    struct up up = {.remove_orphans = true,
                    .images = {.cli = cli,
                               .client = c,
                               .project = p,
                               .only = &all,
                               .build = builds,
                               .no_build = !builds,
                               .pull_built = !builds,
                               .keep_pinned = promotion != NULL,
                               .dry_run = run->job->dry_run}};
    if (!r) r = check_app_keeps_variables(c, app, &up.busy);
    if (!r) r = get_images(run, &up.images, app, &a);
    if (r) {
        run->outcome->temporary = r == EXIT_NOT_RUNNING || up.busy;
        return r;
    }
    if (run->job->dry_run)
        promoted_images_print_changes(app_changes_try_accepted(c, app->name, &a), app);
    r = up_write(c, &up, &(struct args){0}, app, &all, &keep, &a);
    *run->outcome = (struct outcome){.revision = up.revision,
                                     .changed = up.changed,
                                     .temporary = r == EXIT_NOT_RUNNING || up.busy};
    return r;
}

static const Orlop__AppVariables *variables_of_job(void *ctx, const char *app) {
    (void) app;
    return ((const struct pipeline_run *) ctx)->job->variables;
}

static int load_and_deploy_checkout(void *ctx) {
    const struct pipeline_run *run = ctx;
    const Orlop__SourceSettings *m = run->job->settings;
    struct cli cli = {.run_dir = "/run",
                      .state_dir = "/state",
                      .context = "default",
                      .commit = run->commit,
                      .project = {.name = m->app,
                                  .files = {.v = m->files, .n = m->n_files},
                                  .profiles = {.v = m->profiles, .n = m->n_profiles}}};
    struct compose_project *p = NULL;
    explicit_bzero(run->job->age_key, strlen(run->job->age_key));
    if (clearenv() != 0 || setenv("HOME", "/tmp", 1) < 0) return EXIT_FAILED;
    if (chdir("/" WORKER_CHECKOUT) < 0 || (*m->path && chdir(m->path) < 0))
        return cli_fail(EXIT_MANIFEST, "the repository has no directory %s", m->path);
    const struct compose_options options = {
        .decrypt = decrypt_via_worker,
        .sops_values = source_reads_sops_literally(m) ? COMPOSE_SOPS_LITERAL : COMPOSE_SOPS_COMPOSE,
        .stored = variables_of_job,
        .stored_ctx = ctx,
        .commit = run->commit->id,
        .hide_host = true,
        .stay_in_directory = true};
    int r = project_load(&cli, &options, &p);
    if (!r) r = deploy_project(&cli, run, p);
    if (!r && has_issue(p, "sops-values")) {
        run->outcome->sops_values_differ = true;
        fputs("To read encrypted env files like unencrypted ones, repeat `orlop source add` with "
              "--replace --sops-values compose\n",
              stderr);
    }
    compose_project_free(p);
    return r;
}

static int run_in_jail(struct source_worker *w, struct pipeline_run *run, struct err *err) {
    const struct jail_mount mounts[] = {{WORKER_CHECKOUT, "/" WORKER_CHECKOUT, false},
                                        {.from = "/usr/share/zoneinfo"},
                                        {w->job->socket, "/run/api.sock", true},
                                        {0}};
    int pair[2];
    if (chown(w->job->socket, JAIL_USER, JAIL_USER) < 0 ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot prepare the sockets of the deployment");
    auto_fd int ours = pair[0], theirs = pair[1];
    const struct jail j = {.mounts = mounts,
                           .in = -1,
                           .out = -1,
                           .extra = theirs,
                           .run = load_and_deploy_checkout,
                           .ctx = run};
    return worker_run_jail(w, j, ours, decrypt_serve_request, err);
}

int deploy_checkout(struct source_worker *w, Orlop__SourceRun *run, struct err *err) {
    static const char *const causes[] = {"orlop: ", ".yaml:", ".yml:", ".env", "Error: ", NULL};
    static char deployed[] = "deployed", unchanged[] = "unchanged";
    struct outcome *shared =
        mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return err_set(err, -errno, "cannot map memory");
    const int r = run_in_jail(w, &(struct pipeline_run){w->job, run->commit, shared}, err);
    const struct outcome outcome = *shared;
    (void) munmap(shared, sizeof *shared);
    if (r == 0) {
        run->result = outcome.changed ? deployed : unchanged;
        run->revision = outcome.revision;
        run->sops_values_differ = outcome.sops_values_differ;
        return 0;
    }
    if (r < 0 && r != -ETIMEDOUT) return r;
    run->error =
        r < 0 ? need(arena_strdup(&w->arena, "the deployment did not finish in an hour"))
        : r > 128
            ? need(arena_strdup(&w->arena, r == 128 + SIGKILL
                                               ? "the deployment was killed, perhaps for its memory"
                                               : "the deployment has crashed"))
            : worker_find_error_in_log(w, causes);
    if (outcome.awaits_image) return err_say(err, -EINPROGRESS, "%s", run->error);
    if (outcome.outage) return err_say(err, -EREMOTEIO, "%s", run->error);
    return outcome.temporary || r == JAIL_SETUP_FAILED ? err_say(err, -EAGAIN, "%s", run->error)
                                                       : 0;
}
