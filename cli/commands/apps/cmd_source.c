// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "cli/client/dashboard.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/duration.h"
#include "cli/core/local_node.h"
#include "cli/operations/up/deploy.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/model/consequence.h"
#include "proto/validate/source_settings.h"
#include "source_commands.h"

static const struct usage ls_usage = {
    .line = "source ls [OPTIONS]",
    .summary = "List the Git sources, their last successful poll, and the commit that each has\n"
               "deployed last. 'current' means that this commit's release is accepted and serves."};
static const struct usage sync_usage = {
    .line = "source sync [OPTIONS] APP",
    .summary = "Poll now, and wait until a new commit is written or rejected, as 'up -d' does.\n"
               "With --wait, also wait until its release is accepted and serves.",
    .examples = "orlop source sync shop --wait\n"
                "orlop source sync shop --approve \"$(git rev-parse HEAD)\"",
    .min = 1,
    .max = 1};
static const struct usage logs_usage = {
    .line = "source logs [OPTIONS] APP",
    .summary = "Show the end of the output of Git, the builds and the deployment of a commit.",
    .min = 1,
    .max = 1};
static const struct usage webhook_usage = {
    .line = "source webhook APP",
    .summary = "Print the URL and secret for a push webhook of GitHub, GitLab or Gitea.",
    .min = 1,
    .max = 1};
static const struct usage pause_usage = {.line = "source pause APP...",
                                         .summary = "Stop polling, and cancel a build in progress.",
                                         .min = 1,
                                         .max = -1};
static const struct usage resume_usage = {
    .line = "source resume APP...",
    .summary = "Poll again, after 'source pause', 'down' or a restore of the cluster.",
    .min = 1,
    .max = -1};
static const struct usage rm_usage = {
    .line = "source rm [OPTIONS] APP...",
    .may_harm = true,
    .summary =
        "Remove sources and their credentials. The apps keep running, and their age keys stay.",
    .min = 1,
    .max = -1};

/* --- sync, logs ------------------------------------------------------------------------------ */

static int report_failure(Orlop__SourceInfo *m) {
    char stamp[DURATION_STAMP_MAX];
    (void) cli_fail(EXIT_FAILED, "the source of %s has failed: %s", render_printable(m->app),
                    render_printable(m->detail));
    if (m->retry_unix_ms)
        render_message("It tries again at %.19sZ.",
                       duration_stamp(m->retry_unix_ms * 1000000, stamp));
    return EXIT_FAILED;
}

static bool awaits_promotion(const Orlop__SourceInfo *m) {
    return m->settings && m->settings->promote_only && str_eq(m->state, "waiting");
}

static void print_next_steps(const char *app, const Orlop__SourceRun *run, bool needs_approval,
                             bool needs_login) {
    if (run->n_missing_variables) {
        fprintf(
            stderr,
            "Store the variables with `orlop -p %s env import FILE`, or:\n    orlop -p %s env set",
            app, app);
        for (size_t i = 0; i < run->n_missing_variables; i++)
            fprintf(stderr, " %s=...", render_printable(run->missing_variables[i]));
        fputc('\n', stderr);
    }
    if (needs_login)
        render_message(
            "After logging in, repeat 'orlop source add' with --replace and --registry HOST");

    if (needs_approval)
        render_message("Review it, then run: orlop source sync %s --approve %s", app,
                       run->commit->id);
    else if (run->n_missing_variables)
        render_message("When all of that is done, run: orlop source sync %s --redeploy", app);
    else if (!needs_login)
        render_message("'orlop source logs %s' shows the output, and 'orlop source sync %s "
                       "--redeploy' tries again",
                       app, app);
}

static void print_consequences(const Orlop__SourceRun *run) {
    for (size_t i = 0; i < run->n_consequences; i++)
        if (!run->consequences[i]->refused)
            render_message("  - %s%s%s", run->consequences[i]->text,
                           *run->consequences[i]->remedy ? "; " : "", run->consequences[i]->remedy);
    if (consequences_find_refused(run->consequences, run->n_consequences))
        render_message("An approval accepts all of this:");
    for (size_t i = 0; i < run->n_consequences; i++)
        if (run->consequences[i]->refused)
            render_message("  - %s: %s", run->consequences[i]->kind, run->consequences[i]->text);
}

static int report_rejection(Orlop__SourceInfo *m) {
    const Orlop__SourceRun *run = m->last;
    bool needs_login = strstr(m->detail, SOURCE_NEEDS_LOGIN);
    if (run->n_errors > 1) {
        (void) cli_fail(EXIT_MANIFEST, "commit %.7s of %s was rejected:", run->commit->id, m->app);
        for (size_t i = 0; i < run->n_errors; i++) {
            render_message("  - %s", render_printable(run->errors[i]));
            needs_login |= strstr(run->errors[i], SOURCE_NEEDS_LOGIN) != NULL;
        }
    } else {
        (void) cli_fail(EXIT_MANIFEST, "commit %.7s of %s was rejected: %s", run->commit->id,
                        m->app, render_printable(m->detail));
    }
    print_consequences(run);
    print_next_steps(m->app, run, run->needs_approval || strstr(m->detail, SOURCE_NEEDS_APPROVAL),
                     needs_login);
    return EXIT_MANIFEST;
}

int source_report_sync(Orlop__SourceInfo *m) {
    const char *app = render_printable(m->app);
    const Orlop__SourceRun *last = m->last;
    if (awaits_promotion(m)) {
        printf("%s: nothing is deployed until 'orlop promote FROM %s'\n", app, app);
        return EXIT_OK;
    }
    if (str_eq(m->state, "failed") || !last || !last->commit) return report_failure(m);
    const char *id = render_printable(last->commit->id);
    const bool rejected = str_eq(m->state, "rejected");
    str_make_printable(str_writable(last->log), "\n\t");
    if (!rejected) fputs(last->log, stderr);
    if (!rejected && !m->attempted) {
        printf("%s: no new commit; %.7s was revision %" PRIu64 "\n", app, id, last->revision);
        if (*m->detail) render_message("Note: %s.", render_printable(m->detail));
        if (m->app_revision != last->revision)
            render_message("The app is at revision %" PRIu64
                           " now; --redeploy deploys the commit again.",
                           m->app_revision);
        return EXIT_OK;
    }
    if (!rejected) {
        printf("%s: commit %.7s is %s revision %" PRIu64 "\n", app, id,
               str_eq(last->result, "unchanged") ? "the same as" : "written as", last->revision);
        return EXIT_OK;
    }
    return report_rejection(m);
}

/* 0 means no limit, so a limit that has passed is 1. */
static uint32_t time_left_s(uint32_t timeout_s, int64_t start_ms) {
    const int64_t left_s = timeout_s - (clock_mono_ms() - start_ms) / 1000;
    if (!timeout_s) return 0;
    return left_s > 1 ? (uint32_t) left_s : 1;
}

/* Waiting for CI can take an hour, so the user learns what the command waits for. */
static int call_sync(struct client *c, const Orlop__SourceSyncRequest *q, struct arena *a,
                     Orlop__SourceInfo **ret) {
    const int64_t start_ms = clock_mono_ms();
    Orlop__SourceSyncRequest request = *q;
    request.report_waiting = true;
    const int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_SYNC, &request, a, ret);
    if (r || !str_eq((*ret)->state, "waiting") || awaits_promotion(*ret)) return r;

    render_message("Waiting for CI: %s", render_printable((*ret)->detail));
    request.report_waiting = false;
    request.timeout_seconds = time_left_s(q->timeout_seconds, start_ms);
    return client_call(c, ORLOP__SOURCE_METHOD__SOURCE_SYNC, &request, a, ret);
}

int source_sync_and_report(struct client *c, const Orlop__SourceSyncRequest *q) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceInfo *response;
    const int r = call_sync(c, q, &a, &response);
    return r ? r : source_report_sync(response);
}

int source_wait_for_release(struct client *c, Orlop__SourceInfo *m, uint32_t timeout_s,
                            int64_t start_ms) {
    timeout_s = time_left_s(timeout_s, start_ms);
    fflush(stdout);
    if (awaits_promotion(m))
        return cli_fail(EXIT_DEPLOYMENT, "%s has no commit to wait for", m->app);

    const char *id = m->last->commit->id;
    const bool is_changed = str_eq(m->state, "changed");
    if (is_changed && !m->attempted)
        return cli_fail(EXIT_DEPLOYMENT, "%s is not as commit %.7s defines it: %s", m->app, id,
                        render_printable(m->detail));

    /* A service that was stopped by hand stays stopped. The others still roll out, and may fail. */
    const int r = deploy_follow(c, &(struct deploy){.app = m->app,
                                                    .timeout_s = timeout_s,
                                                    .updates = true,
                                                    .starts = !is_changed,
                                                    .revision = m->last->revision});
    if (r) return r;
    if (is_changed)
        return cli_fail(EXIT_DEPLOYMENT, "commit %.7s of %s is deployed, but %s", id, m->app,
                        render_printable(m->detail));
    if (str_eq(m->state, "rollout-failed"))
        return cli_fail(EXIT_DEPLOYMENT, "commit %.7s of %s does not serve: %s", id, m->app,
                        render_printable(m->detail));
    if (m->last->has_stale_image)
        return cli_fail(EXIT_DEPLOYMENT,
                        "commit %.7s of %s runs an image of another commit; a source with "
                        "--wait-for-images waits for CI",
                        id, m->app);
    printf("%s: commit %.7s serves\n", m->app, id);
    return EXIT_OK;
}

static int sync_and_wait(struct client *c, const Orlop__SourceSyncRequest *q) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceInfo *response;
    const int64_t start_ms = clock_mono_ms();
    int r = call_sync(c, q, &a, &response);
    if (!r) r = source_report_sync(response);
    return r ? r : source_wait_for_release(c, response, q->timeout_seconds, start_ms);
}

static int source_sync(struct cli *cli, int argc, char **argv) {
    Orlop__SourceSyncRequest q = ORLOP__SOURCE_SYNC_REQUEST__INIT;
    bool redeploy = false, wait = false;
    const struct opt opts[] = {
        {0, "redeploy", NULL, OPT_FLAG, &redeploy,
         "even if the commit was deployed or rejected before"},
        {0, "approve", "COMMIT", OPT_TEXT, &q.approve,
         "give the app all the access that this commit asks for"},
        {0, "wait", NULL, OPT_FLAG, &wait, "wait until the commit's release serves, or has failed"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &q.timeout_seconds, "maximum time to wait"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &sync_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.app = args.operands[0];
    q.redeploy = redeploy;
    r = client_open(cli, &c);
    if (r) return r;
    return wait ? sync_and_wait(c, &q) : source_sync_and_report(c, &q);
}

static void print_commit_deploy_log(Orlop__SourceRun *m) {
    char stamp[DURATION_STAMP_MAX];
    printf("Commit:  %s\nAuthor:  %s\nSubject: %s\n", render_printable(m->commit->id),
           render_printable(m->commit->author), render_printable(m->commit->subject));
    printf("Result:  %s at %.19sZ", render_printable(m->result),
           duration_stamp(m->time_unix_ms * 1000000, stamp));
    if (m->revision) printf(", revision %" PRIu64, m->revision);
    printf("%s%s\n", *m->error ? ": " : "", render_printable(m->error));
    for (size_t i = 1; i < m->n_errors; i++)
        printf("Also:    %s\n", render_printable(m->errors[i]));
    str_make_printable(str_writable(m->log), "\n\t");
    printf("\n%s", m->log);
}

static int source_logs(struct cli *cli, int argc, char **argv) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    uint32_t revision = 0;
    bool running = false;
    const struct opt opts[] = {
        {0, "revision", "N", OPT_NUMBER, &revision, "of this revision (default: the last commit)"},
        {0, "running", NULL, OPT_FLAG, &running, "of the deployment in progress, so far"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SourceRuns *all;
    int r = args_parse(cli, &logs_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.app = args.operands[0];
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_LOGS, &q, &a, &all);
    if (r) return r;
    for (size_t i = 0; i < all->n_runs; i++) {
        Orlop__SourceRun *m = all->runs[i];
        if (str_eq(m->result, "running") != running) continue;
        if (!m->commit || (revision && (m->revision != revision || !str_eq(m->result, "deployed"))))
            continue;
        print_commit_deploy_log(m);
        return EXIT_OK;
    }
    return cli_fail(EXIT_NOT_FOUND, "the source of %s has no log%s", q.app,
                    running    ? " of a running deployment"
                    : revision ? " of that revision"
                               : " yet");
}

/* --- keys ------------------------------------------------------------------------------------ */

static int print_webhook(struct cli *cli, struct client *c, const char *app, Orlop__SourceKey *m) {
    struct dashboard d;
    if (!*m->webhook_secret) return cli_fail(EXIT_NOT_FOUND, "app %s has no source", app);
    const int r = dashboard_find_url(cli, c, true, &d);
    if (r) return r;
    printf("URL:    %s" SOURCE_HOOK_PATH "%s\nSecret: %s\n", d.url, app,
           render_printable(m->webhook_secret));
    if (str_starts(d.url, "http://127.") || strstr(d.url, "//127.0.0.1:"))
        render_message("This address is local to the scheduler. For a Git server elsewhere, run "
                       "'orlop route set --webhook-host HOST'.");
    else if (!d.published)
        render_message("The Git server must trust this port's certificate. 'orlop route set "
                       "--webhook-host HOST' gets one from your ACME server.");
    return EXIT_OK;
}

static int source_webhook(struct cli *cli, int argc, char **argv) {
    Orlop__SourceKeyRequest q = ORLOP__SOURCE_KEY_REQUEST__INIT;
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceKey *response;
    int r = args_parse(cli, &webhook_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.app = args.operands[0];
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_KEY, &q, &a, &response);
    return r ? r : print_webhook(cli, c, q.app, response);
}

/* --- ls, pause, resume, rm ------------------------------------------------------------------- */

static json_t *show_commit(json_t *value, const struct field_of *) {
    return need(json_string_length(value) ? json_sprintf("%.7s", json_string_value(value))
                                          : json_string("-"));
}

static json_t *format_last_poll_age(json_t *value, const struct field_of *of) {
    return json_integer_value(value) ? rows_age(value, of) : need(json_string("-"));
}

static const struct field fields[] = {
    {"Name", "app", NULL, COLUMN, "APP"},
    {"URL", "settings.url", NULL, COLUMN, NULL},
    {"Ref", "settings.ref", NULL, COLUMN, NULL},
    {"State", "state", NULL, COLUMN, NULL},
    {"Checked", "checked_unix_ms", format_last_poll_age, COLUMN, NULL},
    {"Head", "head", show_commit, COLUMN, NULL},
    {"Deployed", "deployed.id", show_commit, COLUMN, "SERVING"},
    {"Detail", "detail", NULL, COLUMN, NULL},
    {0}};

static void warn_of_status_errors(const void *response) {
    const Orlop__SourceList *list = response;
    fflush(stdout);
    for (size_t i = 0; i < list->n_sources; i++) {
        Orlop__SourceInfo *m = list->sources[i];
        if (*m->status_error)
            render_message("orlop: warning: %s: a commit status was not reported: %s",
                           render_printable(m->app), render_printable(m->status_error));
    }
}

static int source_ls(struct cli *cli, int argc, char **argv) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__SOURCE_METHOD__SOURCE_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .app = &q.app,
                                      .after = warn_of_status_errors};
    return list_run(cli, &verb, argc, argv);
}

static int run_source_action(struct cli *cli, const struct usage *usage, const char *action,
                             int argc, char **argv) {
    Orlop__SourceChangeRequest q = ORLOP__SOURCE_CHANGE_REQUEST__INIT;
    struct remove_command each = {ORLOP__SOURCE_METHOD__SOURCE_CHANGE, &q.base, &q.app};
    q.action = action;
    return remove_run(cli, usage, &each, argc, argv);
}

static int source_pause(struct cli *cli, int argc, char **argv) {
    return run_source_action(cli, &pause_usage, "pause", argc, argv);
}

static int source_resume(struct cli *cli, int argc, char **argv) {
    return run_source_action(cli, &resume_usage, "resume", argc, argv);
}

static int source_rm(struct cli *cli, int argc, char **argv) {
    return run_source_action(cli, &rm_usage, "remove", argc, argv);
}

static const struct cli_command verbs[] = {
    {"add", "deploy an app from a Git repository", source_add},
    {"ls", "list sources and their state", source_ls},
    {"sync", "poll a source now", source_sync},
    {"logs", "show the build log of a commit", source_logs},
    {"key", "print or replace an app's public key for SOPS", source_key},
    {"webhook", "print the URL and secret of a source's webhook", source_webhook},
    {"pause", "stop deploying new commits", source_pause},
    {"resume", "deploy new commits again", source_resume},
    {"rm", "remove sources", source_rm},
    {0}};

int cmd_source(struct cli *cli, int argc, char **argv) {
    if (argc == 2 && str_eq(argv[1], "--as-worker")) return local_node_run_source_job();
    return cli_group(cli, argc, argv, verbs);
}
