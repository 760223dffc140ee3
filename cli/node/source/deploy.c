// SPDX-License-Identifier: Apache-2.0
/* Deploys the checkout as `orlop up -d` would, in a jail. Stopped containers stay stopped. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "checkout_mounts.h"
#include "ci_images.h"
#include "cli/client/open.h"
#include "cli/compose/pre_start.h"
#include "cli/core/project.h"
#include "cli/images/image_pull.h"
#include "cli/operations/build/reuse.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/up.h"
#include "obstacles.h"
#include "promoted_images.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/validate/source_settings.h"
#include "redact.h"
#include "report.h"
#include "worker.h"

struct pipeline_run {
    const Orlop__SourceJob *job;
    Orlop__Commit *commit;
    const struct unavailable *unavailable;
    struct report *report; /* shared with the worker */

    /* Only in the jail. */
    struct cli cli;
    struct client *client;
    struct compose_options options;
    struct arena arena;
    bool is_used[VARIABLES_PER_APP]; /* for each of the job's variables: a load has read it */
};

/* --- the steps, in the jail; each returns an exit code --------------------------------------- */

static bool builds_images(const Orlop__SourceJob *job) {
    return source_builds(job->settings) && !job->promotion;
}

static int read_accepted_release(struct pipeline_run *run, const Orlop__App **ret) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    const Orlop__AppSpecAnswer *accepted;
    q.app = run->job->settings->app;
    q.as_accepted = true;
    const int r = client_lookup(run->client, ORLOP__METHOD__APP_SPEC, &q, &run->arena, &accepted);
    run->report->temporary = r != 0;
    *ret = accepted ? accepted->app : NULL;
    return r;
}

/* Runs every check, and returns the first failure. */
static int check_and_adapt_app(struct pipeline_run *run, struct compose_project *p, Orlop__App *app,
                               const Orlop__App *accepted) {
    const Orlop__SourceJob *job = run->job;
    const int unavailable = unavailable_check_app(run->unavailable, p, app, builds_images(job),
                                                  &run->report->temporary);
    const int images = job->promotion ? promoted_images_pin(job->promotion, p, app)
                                      : obstacles_check_builds(job->settings, p, app);
    const int mounts = checkout_mounts_convert(app, compose_directory(p), accepted, &run->arena);
    return unavailable ? unavailable : images ? images : mounts;
}

static int get_images(struct pipeline_run *run, const struct app_images *how, Orlop__App *app) {
    struct report *report = run->report;
    const int r = app_images_pull_or_build(how, app, &run->arena);
    report->outage = r && image_pull_has_met_outage();
    report->temporary = r == EXIT_NOT_RUNNING;
    if (!r) report_forget_errors();
    if (builds_images(run->job) || run->job->promotion) return r;

    const Orlop__SourceSettings *settings = run->job->settings;
    const struct ci_images images = {.client = how->client,
                                     .project = how->project,
                                     .commit = run->commit->id,
                                     .needs_label = settings->image_wait_seconds,
                                     .records = run->cli.build_reuse};
    if (settings->allow_old_images) {
        report->has_stale_image = !r && ci_images_warn_if_stale(&images, app);
        report->awaits_image = run->job->is_recheck && report->has_stale_image;
        return report->awaits_image ? EXIT_MANIFEST : r;
    }

    /* A missing image is awaited only on request: it may as well be a wrong name. */
    if (report->outage || (r && (r != EXIT_MANIFEST || !images.needs_label))) return r;
    const int checked = ci_images_check(&images, app, &report->awaits_image);
    report->temporary = checked == EXIT_NOT_RUNNING;
    return checked ? checked : r;
}

static int deploy_app(struct pipeline_run *run, struct compose_project *p, Orlop__App *app) {
    static const struct strv all = {0};
    const bool builds = builds_images(run->job);
    struct up up = {.remove_orphans = true,
                    .images = {.cli = &run->cli,
                               .client = run->client,
                               .project = p,
                               .only = &all,
                               .build = builds,
                               .no_build = !builds,
                               .pull_built = !builds,
                               .keep_pinned = run->job->promotion != NULL,
                               .dry_run = run->job->dry_run}};
    const Orlop__App *accepted;
    int r = read_accepted_release(run, &accepted);
    if (r) return r;

    r = check_and_adapt_app(run, p, app, accepted);
    if (!r) r = get_images(run, &up.images, app);
    if (r) {
        obstacles_report_approval(run->client, p, app, run->commit);
        return r;
    }

    auto_strv struct strv keep = {0};
    ensure(compose_inactive(p, &keep) == 0);
    if (run->job->dry_run) promoted_images_print_changes(accepted, app);
    r = up_write(run->client, &up, &(struct args){0}, app, &all, &keep, &run->arena);
    run->report->revision = up.revision;
    run->report->changed = up.changed;
    run->report->temporary = r == EXIT_NOT_RUNNING || up.busy;
    return r;
}

static void note_used_variables(struct pipeline_run *run, const struct compose_project *p) {
    const Orlop__AppVariables *m = run->job->variables;
    for (size_t i = 0; p && m && i < MIN(m->n_variables, VARIABLES_PER_APP); i++)
        run->is_used[i] |= compose_uses_variable(p, m->variables[i]->name);
}

static void report_public_variables(struct pipeline_run *run, const struct compose_project *p) {
    const Orlop__AppVariables *m = run->job->variables;
    note_used_variables(run, p);
    for (size_t i = 0; p && m && i < MIN(m->n_variables, VARIABLES_PER_APP); i++)
        run->report->is_public[i] = redact_is_public(m->variables[i], run->is_used[i], p);
}

/* Loading stops at the first stage with an error. So the files are loaded again, with stand-ins for what is missing. */
static void report_all_obstacles(struct pipeline_run *run) {
    struct compose_options options = run->options;
    struct compose_project *p = NULL;
    Orlop__App *app = NULL;
    options.survey = true;
    const bool has_app = project_load_quietly(&run->cli, &options, &p) == 0 &&
                         compose_to_manifest(p, &run->arena, &app) == 0;
    if (p) (void) obstacles_check_missing_values(p, run->job->preview_of);
    (void) unavailable_check_errors(run->unavailable, &run->report->temporary);

    if (has_app && !run->job->promotion) (void) obstacles_check_builds(run->job->settings, p, app);
    if (has_app) obstacles_report_approval(run->client, p, app, run->commit);
    note_used_variables(run, p);
    compose_project_free(p);
}

static void note_sops_values(struct pipeline_run *run, const struct compose_project *p) {
    const struct compose_issue *issues;
    for (size_t i = 0, n = compose_issues(p, &issues); i < n; i++)
        run->report->sops_values_differ |= str_eq(issues[i].kind, "sops-values");
    if (run->report->sops_values_differ)
        fputs("To read encrypted env files like unencrypted ones, repeat `orlop source add` with "
              "--replace --sops-values compose\n",
              stderr);
}

static int load_and_deploy(struct pipeline_run *run) {
    struct compose_project *p = NULL;
    Orlop__App *app = NULL;
    int r = project_load(&run->cli, &run->options, &p);
    if (!r && compose_to_manifest(p, &run->arena, &app) < 0) r = EXIT_MANIFEST;
    if (p) compose_print_issues(p, stderr);
    if (!r) r = obstacles_check_unset_variables(p, run->job->preview_of);

    const bool is_loaded = r == 0;
    if (is_loaded) r = deploy_app(run, p, app);
    if (r) report_add_compose_errors(p); /* a build's section is read late */
    if (!is_loaded) report_all_obstacles(run);
    if (!r) note_sops_values(run, p);
    report_public_variables(run, p);
    compose_project_free(p);
    return r;
}

static const Orlop__AppVariables *variables_of_job(void *ctx, const char *) {
    return ((const struct pipeline_run *) ctx)->job->variables;
}

static int enter_project_and_connect(struct pipeline_run *run) {
    const Orlop__SourceSettings *m = run->job->settings;
    if (clearenv() != 0 || setenv("HOME", "/tmp", 1) < 0) return EXIT_FAILED;
    if (chdir("/" WORKER_CHECKOUT) < 0 || (*m->path && chdir(m->path) < 0)) {
        (void) cli_fail(EXIT_MANIFEST, "the repository has no directory %s", m->path);
        (void) unavailable_check_errors(run->unavailable, &run->report->temporary);
        return EXIT_MANIFEST;
    }

    const int r = client_open(&run->cli, &run->client);
    run->report->temporary = r == EXIT_NOT_RUNNING;
    return r;
}

static int run_pipeline(void *ctx) {
    struct pipeline_run *run = ctx;
    const Orlop__SourceSettings *m = run->job->settings;
    struct build_reuse reuse = {.earlier = run->job->earlier_builds,
                                .n_earlier = run->job->n_earlier_builds,
                                .arena = &run->arena};
    run->cli = (struct cli){.run_dir = "/run",
                            .state_dir = "/state",
                            .context = "default",
                            .commit = run->commit,
                            .build_reuse = &reuse,
                            .project = {.name = m->app,
                                        .files = {.v = m->files, .n = m->n_files},
                                        .profiles = {.v = m->profiles, .n = m->n_profiles}}};
    run->options = (struct compose_options){
        .decrypt = decrypt_via_worker,
        .sops_values = source_reads_sops_literally(m) ? COMPOSE_SOPS_LITERAL : COMPOSE_SOPS_COMPOSE,
        .stored = variables_of_job,
        .stored_ctx = ctx,
        .commit = run->commit->id,
        .hide_host = true,
        .stay_in_directory = true};
    explicit_bzero(str_writable(run->job->age_key), strlen(run->job->age_key));
    arena_init(&run->arena, (size_t) 2 * CLIENT_ARENA_MAX);
    report_collect_errors();

    int r = enter_project_and_connect(run);
    if (!r) r = load_and_deploy(run);
    if (!r) report_forget_errors();
    report_write_details(run->report, reuse.current, r ? 0 : reuse.n_current);
    client_close(run->client);
    arena_fini(&run->arena);
    run->cli.build_reuse = NULL;
    return r;
}

/* --- in the worker --------------------------------------------------------------------------- */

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
    const struct jail j = {
        .mounts = mounts, .in = -1, .out = -1, .extra = theirs, .run = run_pipeline, .ctx = run};
    return worker_run_jail(w, j, ours, decrypt_serve_request, err);
}

/* STATUS is the jail's exit code, or -ETIMEDOUT. */
static const char *reason_of_failure(struct source_worker *w, const Orlop__SourceRun *run,
                                     int status) {
    static const char *const jail_error[] = {"orlop: ", NULL};
    if (run->n_errors) return run->errors[0];
    if (status == JAIL_SETUP_FAILED) return worker_find_error_in_log(w, jail_error);
    return need(arena_strdup(
        &w->arena, status < 0                ? "the deployment did not finish in an hour"
                   : status == 128 + SIGKILL ? "the deployment was killed, perhaps for its memory"
                   : status > 128            ? "the deployment has crashed"
                                             : "the deployment has failed; its log says why"));
}

static int interpret_report(struct source_worker *w, const struct report *report, int status,
                            Orlop__SourceRun *run, struct err *err) {
    if (status < 0 && status != -ETIMEDOUT) return status;

    /* An empty value is not redacted, here and in the log. */
    const Orlop__AppVariables *variables = w->job->variables;
    for (size_t i = 0; variables && i < MIN(variables->n_variables, VARIABLES_PER_APP); i++)
        if (report->is_public[i]) variables->variables[i]->value = "";
    report_read_details(report, variables, run, &w->arena);
    if (status == 0) {
        run->result = report->changed ? "deployed" : "unchanged";
        run->revision = report->revision;
        run->sops_values_differ = report->sops_values_differ;
        run->has_stale_image = report->has_stale_image;
        return 0;
    }

    run->error = reason_of_failure(w, run, status);
    if (report->awaits_image) return err_say(err, -EINPROGRESS, "%s", run->error);
    if (report->outage) return err_say(err, -EREMOTEIO, "%s", run->error);
    return report->temporary || status == JAIL_SETUP_FAILED
               ? err_say(err, -EAGAIN, "%s", run->error)
               : 0;
}

int deploy_checkout(struct source_worker *w, Orlop__SourceRun *run, struct err *err) {
    struct report *report =
        mmap(NULL, sizeof *report, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (report == MAP_FAILED) return err_set(err, -errno, "cannot map memory");

    struct pipeline_run pipeline = {
        .job = w->job, .commit = run->commit, .unavailable = &w->unavailable, .report = report};
    const int status = run_in_jail(w, &pipeline, err);
    const int r = interpret_report(w, report, status, run, err);
    (void) munmap(report, sizeof *report);
    return r;
}
