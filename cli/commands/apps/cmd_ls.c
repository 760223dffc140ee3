// SPDX-License-Identifier: Apache-2.0
/* orlop ls: lists apps in the format of `docker compose ls`. */
#include <regex.h>
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/operations/containers/containers.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "ls [OPTIONS]",
    .summary = "List the running apps and their Compose files. 'orlop app ls' shows their state.",
};

enum { STATUS_MAX = 4096 };

struct ls {
    bool all, filtered;
    struct rows rows;
    regex_t name;
};

/* "exited(1), running(3)": how many containers are in which state. */
static void format_state_counts(const char *app, const Orlop__TaskListAnswer *tasks,
                                struct buf *ret) {
    static const char *const states[] = {"created", "exited", "paused", "restarting", "running"};
    for (size_t k = 0; k < array_len(states); k++) {
        unsigned n = 0;
        for (size_t i = 0; i < tasks->n_tasks; i++)
            n += str_eq(tasks->tasks[i]->app, app) &&
                 str_eq(render_container_state(tasks->tasks[i]), states[k]);
        if (n) buf_printf(ret, "%s%s(%u)", ret->len ? ", " : "", states[k], n);
    }
}

static const struct field fields[] = {{"Name", NULL, NULL, COLUMN, NULL},
                                      {"Status", NULL, NULL, COLUMN, NULL},
                                      {"ConfigFiles", NULL, NULL, COLUMN, NULL},
                                      {0}};

static int print_app_rows(const struct ls *q, const Orlop__AppListAnswer *apps,
                          const Orlop__TaskListAnswer *tasks) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < apps->n_apps; i++) {
        const Orlop__AppSummary *s = apps->apps[i];
        struct buf status;
        if (q->filtered && regexec(&q->name, s->name, 0, NULL, 0) != 0) continue;
        buf_init(&status, STATUS_MAX);
        format_state_counts(s->name, tasks, &status);
        if (status.len || q->all)
            ensure(json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "Name", s->name,
                                                         "Status", buf_str(&status), "ConfigFiles",
                                                         s->files)) == 0);
        buf_fini(&status);
    }
    return rows_print(&q->rows, rows_sort(list, "Name"));
}

static int list_apps(struct cli *cli, const struct ls *q) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppListAnswer *apps;
    Orlop__TaskListAnswer *tasks;
    const struct containers_query of = {.all = q->all};
    Orlop__AppListRequest m = ORLOP__APP_LIST_REQUEST__INIT;
    int r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__APP_LIST, &m, &a, &apps);
    if (!r) r = containers_list(c, &of, &a, &tasks);
    if (!r) r = print_app_rows(q, apps, tasks);
    if (!r && !q->rows.format && !q->rows.only)
        subcommand_mention_tenants(c, "'orlop app ls --all-tenants'");
    return r;
}

static int parse_name_filter(struct ls *q, const char *text) {
    static const char key[] = "name=";
    if (!text) return 0;
    if (!str_starts(text, key))
        return args_error(&usage, "--filter '%s': only name=EXPRESSION is supported", text);
    q->filtered = regcomp(&q->name, text + sizeof key - 1, REG_EXTENDED | REG_NOSUB) == 0;
    return q->filtered ? 0
                       : args_error(&usage, "--filter: invalid regular expression '%s'",
                                    text + sizeof key - 1);
}

int cmd_ls(struct cli *cli, int argc, char **argv) {
    struct ls q = {.rows = {.usage = &usage,
                            .fields = fields,
                            .json = mode_of(cli)->json_lines ? ROWS_DOCKER_ARRAY : ROWS_ARRAY}};
    const char *filter = NULL;
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &q.all, "include those that are not running"},
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only names"},
        {0, "filter", "name=EXPRESSION", OPT_TEXT, &filter, "filter the list"},
        ROWS_FORMAT(&q.rows.format),
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (quiet) q.rows.only = "Name";
    r = rows_check_format(&usage, q.rows.format);
    if (!r) r = parse_name_filter(&q, filter);
    if (!r) r = list_apps(cli, &q);
    if (q.filtered) regfree(&q.name);
    return r;
}
