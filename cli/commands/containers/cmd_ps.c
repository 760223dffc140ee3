// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/docker/row.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "ps [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "List the containers of an app, or of all apps if there is no Compose file.\n"
               "'orlop task ls -a' also lists replaced containers.",
    .examples = "orlop ps -a  # include exited containers\n"
                "orlop ps --format '{{.Name}} {{.Node}}'",
    .max = -1,
};

struct ps {
    bool all;
    bool counts; /* scripts do: what nobody hears of is none that runs */
    struct rows rows;
    const Orlop__App *spec;
    char *app; /* NULL: all */
    const char **only;
    int n_only;
    struct strv status; /* empty: any */
};

/* Each container once, as it is now. */
static bool is_listed(const struct ps *ps, const Orlop__TaskInfo *t) {
    if (!render_is_current(t)) return false;
    if (ps->counts && !str_empty(t->unknown)) return false;
    return !ps->status.n || strv_has(&ps->status, render_container_state(t));
}

static int by_name(const void *a, const void *b) {
    const Orlop__TaskInfo *const *x = a, *const *y = b;
    return strverscmp((*x)->name, (*y)->name);
}

static int print(const struct ps *ps, Orlop__TaskListAnswer *a) {
    size_t n = 0;
    for (size_t i = 0; i < a->n_tasks; i++)
        if (is_listed(ps, a->tasks[i])) a->tasks[n++] = a->tasks[i];
    a->n_tasks = n;
    if (n) qsort(a->tasks, n, sizeof(void *), by_name);
    struct rows rows = ps->rows;
    rows.several = a->nodes > 1;
    json_t *list = need(json_array());
    bool usual = !rows.format && !rows.table && !rows.only;
    for (size_t i = 0; i < n; i++)
        ensure(json_array_append_new(list, usual
                                               ? render_task_columns(a->tasks[i])
                                               : docker_container_row(a->tasks[i], ps->spec)) == 0);
    return rows_print(&rows, list);
}

/* For the names of networks and volumes. Without it they are not shown: the app may be gone. */
static void ask_spec(struct client *c, struct ps *ps, struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    Orlop__AppSpecAnswer *answer;
    q.app = ps->app;
    q.as_accepted = true;
    if (ps->app && client_try(c, ORLOP__METHOD__APP_SPEC, &q, a, &answer, NULL) == 0)
        ps->spec = answer->app;
}

/* An empty table and 0 are what scripts know of Docker Compose, also before the first `up`. Who has named an app
 * hears that there is none by that name. */
static void note_unknown(struct cli *cli, struct client *c, const struct ps *ps, struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    Orlop__AppSpecAnswer *answer;
    if (!cli->project.name || !ps->app || mode_of(cli)->docker_codes) return;
    q.app = ps->app;
    if (client_try(c, ORLOP__METHOD__APP_SPEC, &q, a, &answer, NULL) == -ENOENT)
        fprintf(stderr, "orlop: no such app %s; see 'orlop ls'\n", ps->app);
}

static int list(struct cli *cli, struct ps *ps) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (ps->app) q.app = ps->app;
    q.services = ps->only;
    q.n_services = (size_t) ps->n_only;
    q.all = ps->all || ps->status.n;
    Orlop__TaskListAnswer *answer;
    int r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__TASK_LIST, &q, &a, &answer);
    if (!r && ps->rows.format) ask_spec(c, ps, &a);
    if (!r && !answer->n_tasks) note_unknown(cli, c, ps, &a);
    if (!r) r = print(ps, answer);
    if (!r && !ps->app && !ps->rows.format)
        subcommand_mention_tenants(c, "'orlop --tenant NAME ps'");
    return r;
}

/* --filter status=X is --status X. */
static int take_status(struct ps *ps, const struct strv *filters) {
    static const char key[] = "status=";
    for (size_t i = 0; i < filters->n; i++) {
        if (!str_starts(filters->v[i], key))
            return args_error(&usage, "--filter: '%s' is not status=STATUS", filters->v[i]);
        ensure(strv_add(&ps->status, filters->v[i] + sizeof key - 1) == 0);
    }
    for (size_t i = 0; i < ps->status.n; i++)
        if (!render_is_container_state(ps->status.v[i]))
            return args_error(&usage, "--status: '%s' is not one of " RENDER_CONTAINER_STATES,
                              ps->status.v[i]);
    return 0;
}

int cmd_ps(struct cli *cli, int argc, char **argv) {
    const struct mode *mode = mode_of(cli);
    struct ps ps = {.rows = {.usage = &usage,
                             .fields = docker_fields,
                             .table = mode->ps,
                             .json = mode->json_lines ? ROWS_DOCKER_LINES : ROWS_ARRAY}};
    auto_strv struct strv filters = {0};
    bool orphans, quiet = false, services = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &ps.all, "include those that are not running"},
        {'q', "quiet", NULL, OPT_FLAG, &quiet,
         "print only IDs, omitting containers whose node is down"},
        {0, "services", NULL, OPT_FLAG, &services, "only the names of services"},
        {0, "no-trunc", NULL, OPT_FLAG, &ps.rows.whole, "do not truncate commands"},
        {0, "status", "STATUS", OPT_LIST, &ps.status,
         "only those that are " RENDER_CONTAINER_STATES " (repeatable)"},
        {0, "filter", "status=STATUS", OPT_LIST, &filters, "same as --status"},
        {0, "orphans", NULL, OPT_FLAG, &orphans, NULL}, /* there are none: `up` removes them */
        ROWS_FORMAT(&ps.rows.format),
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    ps.only = args.operands;
    ps.n_only = args.n;
    ps.counts = quiet && !ps.all && !ps.status.n && !filters.n;
    ps.rows.whole |= quiet;
    ps.rows.only = quiet ? "ID" : services ? "Service" : NULL;
    r = rows_check_format(&usage, ps.rows.format);
    if (!r) r = take_status(&ps, &filters);
    if (!r) r = project_app(cli, !mode_of(cli)->docker_codes, &ps.app);
    if (!r) r = list(cli, &ps);
    strv_fini(&ps.status);
    mem_free(ps.app);
    return r;
}
