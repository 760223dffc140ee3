// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "cli/client/container.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/exit_logs.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {
    .line = "job ls [OPTIONS]",
    .summary = "List the scheduled jobs of the current app, or of all apps if there is none."};
static const struct usage history_usage = {
    .line = "job history [OPTIONS] SERVICE",
    .summary = "List a job's retained runs, newest first. 'orlop logs' and 'orlop why' accept\n"
               "their names.",
    .min = 1,
    .max = 1};
static const struct usage run_usage = {
    .line = "job run [OPTIONS] SERVICE",
    .summary = "Run a deployed job now, subject to its 'overlap' policy, and print the run's\n"
               "name. Waits for the run and returns its exit code. Ctrl-C stops waiting; the run\n"
               "continues.",
    .min = 1,
    .max = 1};

/* --- lists ----------------------------------------------------------------------------------- */

static json_t *format_next_run(json_t *value, const struct field_of *of) {
    return json_is_true(json_object_get(of->row, "stopped")) ? json_string("stopped")
                                                             : json_incref(value);
}

static json_t *format_last_run_state(json_t *runs, const struct field_of *) {
    json_t *state = json_object_get(json_array_get(runs, 0), "state");
    return state ? json_incref(state) : json_string("");
}

static json_t *show_started(json_t *value, const struct field_of *of) {
    return json_integer_value(value) ? rows_age(value, of) : json_string("");
}

static json_t *format_run_duration(json_t *ended, const struct field_of *of) {
    json_int_t from = json_integer_value(json_object_get(of->row, "started_unix_ms"));
    json_int_t to = json_integer_value(ended);
    return from > 0 && to >= from ? json_sprintf("%.1f s", (double) (to - from) / 1000)
                                  : json_string("");
}

static const struct field job_fields[] = {{"App", "app", NULL, COLUMN_OF_SEVERAL, NULL},
                                          {"Service", "service", NULL, COLUMN, NULL},
                                          {"Schedule", "schedule", NULL, COLUMN, NULL},
                                          {"Timezone", "timezone", NULL, COLUMN, NULL},
                                          {"Next", "next", format_next_run, COLUMN, NULL},
                                          {"Active", "active", NULL, COLUMN, NULL},
                                          {"Last", "runs", format_last_run_state, COLUMN, NULL},
                                          {"Skipped", "skipped", NULL, COLUMN, NULL},
                                          {0}};
static const struct field run_fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"Due", "due", NULL, COLUMN, NULL},
    {"Started", "started_unix_ms", show_started, COLUMN, NULL},
    {"Took", "ended_unix_ms", format_run_duration, COLUMN, NULL},
    {"Node", "node", NULL, COLUMN_NONE, NULL},
    {"State", "state", NULL, COLUMN, NULL},
    {"Detail", "detail", NULL, COLUMN, NULL},
    {0}};

static int print_jobs_or_runs(struct rows *rows, const Orlop__JobListRequest *q,
                              const Orlop__JobListAnswer *a) {
    rows->several = !*q->app;
    if (!*q->service || !a->n_jobs)
        return rows_print(rows, render_json_list(a->n_jobs, (ProtobufCMessage *const *) a->jobs));
    return rows_print(
        rows, render_json_list(a->jobs[0]->n_runs, (ProtobufCMessage *const *) a->jobs[0]->runs));
}

/* Lists the jobs or, with an operand, the runs of one job. */
static int run_job_list_command(struct cli *cli, struct rows *rows, const char *name, int argc,
                                char **argv) {
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {{'q', "quiet", NULL, OPT_FLAG, &quiet, "print only names"},
                               ROWS_FORMAT(&rows->format),
                               {0}};
    int r = args_parse(cli, rows->usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    Orlop__JobListRequest q = ORLOP__JOB_LIST_REQUEST__INIT;
    if (args.n) q.service = args.operands[0];
    if (quiet) rows->only = name;
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__JobListAnswer *answer;
    r = rows_check_format(rows->usage, rows->format);
    if (!r && args.n && !*q.service)
        r = args_error(rows->usage, "the name of the service is empty");
    if (!r) r = project_app(cli, !args.n, &app);
    if (app) q.app = app;
    if (!r) r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__JOB_LIST, &q, &a, &answer);
    if (!r) r = print_jobs_or_runs(rows, &q, answer);
    return r;
}

static int job_ls(struct cli *cli, int argc, char **argv) {
    return run_job_list_command(cli, &(struct rows){.usage = &ls_usage, .fields = job_fields},
                                "Service", argc, argv);
}

static int job_history(struct cli *cli, int argc, char **argv) {
    return run_job_list_command(cli, &(struct rows){.usage = &history_usage, .fields = run_fields},
                                "Name", argc, argv);
}

/* --- manual runs ------------------------------------------------------------------------------ */

static void print_failure_reason(struct client *c, char *app, char *name, struct arena *a) {
    Orlop__WhyRequest q = ORLOP__WHY_REQUEST__INIT;
    Orlop__WhyAnswer *answer;
    q.app = app;
    q.subject = name;
    if (client_try(c, ORLOP__METHOD__WHY, &q, a, &answer, NULL) < 0) return;
    exit_logs_append_last_lines(c, answer, a);
    const Orlop__WhyAnswer *why = answer;
    for (size_t i = 0; i < why->n_lines; i++) render_message("%s", why->lines[i]);
}

/* A run that was stopped has failed, even if it exited with 0. */
static int exit_code(const Orlop__TaskInfo *t) {
    const Orlop__TaskStatus *s = t->status;
    if (s->state == ORLOP__TASK_STATE__COMPLETE && !t->stopped) return EXIT_OK;
    return s->exit_known && s->exit_code > 0 ? s->exit_code : EXIT_FAILED;
}

static int wait_for_job_run(struct client *c, char *app, char *name, uint32_t timeout_s,
                            struct arena *a) {
    const Orlop__TaskInspectAnswer *now;
    struct err err = {0};
    uint64_t seen = CONTAINER_ABSENT;
    struct wait w = {.blocked_limit_s = timeout_s};
    client_catch_interrupt(c);
    do {
        uint64_t before = seen;
        int r = container_poll(c, name, &seen, &w, a, &now, &err);
        if (r == -EDEADLK) {
            render_message("orlop: %s is blocked: %s", name, now->info->blocker);
            return cli_fail(EXIT_DEPLOYMENT, "no longer waiting; 'orlop stop %s' cancels the run",
                            name);
        }
        if (r == -EINTR) return cli_fail(EXIT_INTERRUPTED, "no longer waiting; %s continues", name);
        if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
        if (seen != before && *now->info->waiting)
            render_message("%s: %s", name, now->info->waiting);
    } while (!container_has_ended(now->info));
    int code = exit_code(now->info);
    if (code) print_failure_reason(c, app, name, a);
    return code;
}

static int job_run(struct cli *cli, int argc, char **argv) {
    bool detach = false;
    uint32_t timeout_s = 0;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s,
         "how long to wait while the run is blocked"},
        {0}};
    int r = args_parse(cli, &run_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    Orlop__JobRunRequest q = ORLOP__JOB_RUN_REQUEST__INIT;
    q.service = args.operands[0];
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__JobRunAnswer *answer;
    q.app = app;
    r = client_call_write(c, ORLOP__METHOD__JOB_RUN, &q, &a, &answer);
    if (!r) {
        auto_free char *name = need(mem_strdup(answer->name));
        str_make_printable(name, "");
        puts(name);
        fflush(stdout);
        if (!detach) r = wait_for_job_run(c, app, name, timeout_s, &a);
    }
    return r;
}

static const struct cli_command verbs[] = {{"ls", "list scheduled jobs", job_ls},
                                           {"history", "list a job's runs", job_history},
                                           {"run", "run a job now", job_run},
                                           {0}};

int cmd_job(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
