// SPDX-License-Identifier: Apache-2.0
#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/docker/inspect.h"
#include "cli/docker/row.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {
    .line = "task ls [OPTIONS]",
    .summary = "List tasks and their nodes, for all apps or the one given by -p. A task is one\n"
               "scheduled instance of a replica on one node."};
static const struct usage inspect_usage = {
    .line = "task inspect [OPTIONS] TASK",
    .summary = "Show task details as JSON. TASK is an ID or a name such as shop-api-1.",
    .min = 1,
    .max = 1};

static int print(const struct rows *rows, const Orlop__TaskListAnswer *a) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < a->n_tasks; i++)
        ensure(json_array_append_new(list, docker_container_row(a->tasks[i], NULL)) == 0);
    return rows_print(rows, list);
}

static int task_ls(struct cli *cli, int argc, char **argv) {
    struct rows rows = {.usage = &ls_usage,
                        .fields = docker_fields,
                        .table = "table {{.Task}}\t{{.Name}}\t{{.Node}}\t{{.Revision}}\t"
                                 "{{.Status}}\t{{.Image}}"};
    bool all = false, quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {{'a', "all", NULL, OPT_FLAG, &all, "include finished tasks"},
                               {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only IDs"},
                               ROWS_FORMAT(&rows.format),
                               {0}};
    int r = args_parse(cli, &ls_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (quiet) rows.only = "Task";
    r = rows_check_format(&ls_usage, rows.format);
    if (r) return r;
    auto_free char *app = NULL;
    bool one = cli->project.name || cli->project.files.n;
    r = one ? project_app(cli, false, &app) : 0;
    if (r) return r;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (app) q.app = app;
    q.all = all;
    Orlop__TaskListAnswer *answer;
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__TASK_LIST, &q, &a, &answer);
    if (!r) r = print(&rows, answer);
    return r;
}

static int inspect_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = name;
    Orlop__TaskInspectAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__TASK_INSPECT, &q, a, &answer);
    return r ? r
             : inspect_print(&inspect_usage, *format, render_json_of(&answer->base),
                             docker_container(answer, &(struct docker_related){0}));
}

static int inspect_task(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_one, argc, argv);
}

static const struct cli_command verbs[] = {
    {"ls", "list the tasks", task_ls}, {"inspect", "show task details", inspect_task}, {0}};

int cmd_task(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
