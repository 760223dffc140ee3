// SPDX-License-Identifier: Apache-2.0
#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/output/logview.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/logging.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "logs [OPTIONS] [SERVICE|CONTAINER...]",
    .summary =
        "Show the logs of an app's containers. --grep, --since, --until and --revision also\n"
        "search the logs of replaced containers, which are kept for seven days by default.",
    .examples = "orlop logs -f --tail 20 web\n"
                "orlop logs --since 10m shop-api-1\n"
                "orlop logs --grep Traceback -A 20 --all-apps\n"
                "orlop logs --revision 12 web",
    .max = -1,
};

#define NOT_GIVEN UINT32_MAX

struct options {
    bool follow, ignore_case, all_apps;
    const char *since, *until, *tail, *format, *grep;
    uint32_t index, revision, before, after, context;
    struct logview how;
};

static int parse_time(const char *option, const char *text, int64_t *ret) {
    *ret = 0;
    if (!text || duration_parse_time(text, clock_unix_ns(), ret) == 0) return 0;
    return args_error(
        &usage, "%s: '%s' is neither a duration like 10m nor a time like 2026-01-31T12:00:00Z",
        option, text);
}

static int fill(const struct options *o, Orlop__LogsRequest *q) {
    uint32_t tail;
    int r = parse_time("--since", o->since, &q->since_unix_ns);
    if (!r) r = parse_time("--until", o->until, &q->until_unix_ns);
    if (r) return r;
    q->follow = o->follow;
    q->tail = LOGVIEW_ALL;
    if (!o->tail || str_eq(o->tail, "all")) return 0;
    if (str_to_u32(o->tail, INT32_MAX, &tail) < 0)
        return args_error(&usage, "--tail: '%s' is neither a number nor 'all'", o->tail);
    q->tail = (int32_t) tail;
    return 0;
}

static int fill_search(const struct options *o, Orlop__LogsRequest *q) {
    struct err why;
    q->before = o->before == NOT_GIVEN ? o->context : o->before;
    q->after = o->after == NOT_GIVEN ? o->context : o->after;
    q->ignore_case = o->ignore_case;
    if (!o->grep && (q->before || q->after || q->ignore_case))
        return args_error(&usage, "-i, -A, -B and -C require --grep");
    if (!o->grep) return 0;
    if (!*o->grep) return args_error(&usage, "--grep: the search text is empty");
    if (logging_check_search(o->grep, q->before, q->after, &why) < 0)
        return args_error(&usage, "%s", why.text);
    q->grep = o->grep;
    return 0;
}

/* The container that --index means, by its name: in place of the service's. */
static int choose_replica(struct cli *cli, uint32_t index, char *app, const struct args *args,
                          char **ret) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__TaskListAnswer *answer;
    if (args->n != 1) return args_error(&usage, "--index requires exactly one service");
    int r = client_open(cli, &c);
    if (r) return r;
    if (app) q.app = app;
    q.services = args->operands;
    q.n_services = 1;
    q.all = true;
    r = client_call(c, ORLOP__METHOD__TASK_LIST, &q, &a, &answer);
    const Orlop__TaskListAnswer *list = r ? NULL : answer;
    for (size_t i = 0; list && !*ret && i < list->n_tasks; i++)
        if (list->tasks[i]->newest && list->tasks[i]->slot == index)
            *ret = need(mem_strdup(list->tasks[i]->name));
    if (!r && !*ret)
        r = cli_fail(EXIT_NOT_FOUND, "service %s has no container %u", args->operands[0], index);
    return r;
}

int cmd_logs(struct cli *cli, int argc, char **argv) {
    struct options o = {.before = NOT_GIVEN, .after = NOT_GIVEN};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'f', "follow", NULL, OPT_FLAG, &o.follow, "follow new output until Ctrl-C"},
        {0, "since", "TIME", OPT_TEXT, &o.since,
         "start at a timestamp (2026-01-31T12:00:00Z) or relative time (10m)"},
        {0, "until", "TIME", OPT_TEXT, &o.until, "stop at this time"},
        {0, "revision", "REVISION", OPT_NUMBER, &o.revision,
         "show only containers that this revision created"},
        {'n', "tail", "LINES", OPT_TEXT, &o.tail,
         "number of lines to show per container, or 'all' (default)"},
        {0, "grep", "TEXT", OPT_TEXT, &o.grep, "show only lines that contain this fixed string"},
        {'i', "ignore-case", NULL, OPT_FLAG, &o.ignore_case,
         "with --grep, ignore the case of ASCII letters"},
        {'A', "after-context", "LINES", OPT_NUMBER, &o.after, "also show lines after each match"},
        {'B', "before-context", "LINES", OPT_NUMBER, &o.before,
         "also show lines before each match"},
        {'C', "around", "LINES", OPT_NUMBER, &o.context,
         "also show lines before and after each match"},
        {0, "all-apps", NULL, OPT_FLAG, &o.all_apps, "show the logs of all apps"},
        {'t', "timestamps", NULL, OPT_FLAG, &o.how.stamps, "show timestamps"},
        {0, "no-log-prefix", NULL, OPT_FLAG, &o.how.no_prefix,
         "print raw output without container names"},
        {0, "no-color", NULL, OPT_FLAG, &o.how.no_color, "disable colours"},
        {0, "format", "text|json", OPT_TEXT, &o.format, "json prints one object per line"},
        {0, "index", "N", OPT_NUMBER, &o.index, "show only this replica, numbered from 1"},
        {0, "details", NULL, OPT_REFUSED, NULL, "'orlop ps --format json' has the labels"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    auto_free char *app = NULL, *replica = NULL;
    Orlop__LogsRequest q = ORLOP__LOGS_REQUEST__INIT;
    r = fill(&o, &q);
    o.how.json = o.format && str_eq(o.format, "json");
    if (!r && o.format && !o.how.json && !str_eq(o.format, "text"))
        r = args_error(&usage, "--format: '%s' is neither text nor json", o.format);
    if (!r) r = fill_search(&o, &q);
    if (!r && o.all_apps && (args.n || o.index || o.revision))
        r = args_error(
            &usage, "--all-apps cannot be used with services, containers, --index or --revision");
    if (!r && !o.all_apps) r = project_app(cli, args.n > 0, &app);
    if (!r && o.index) r = choose_replica(cli, o.index, app, &args, &replica);
    o.how.short_names = mode_of(cli)->attaches;
    q.revision = o.revision;
    q.all_apps = o.all_apps;
    q.history = o.grep || o.since || o.until || o.revision;
    o.how.rejections = !mode_of(cli)->attaches;
    o.how.revisions = q.history && !mode_of(cli)->attaches;
    if (!r) {
        if (app) q.app = app;
        q.services = replica ? (const char *[]){replica} : args.operands;
        q.n_services = (size_t) args.n;
        r = logview_run(cli, o.how, &q);
        if (r == EXIT_NOT_FOUND && !args.n && mode_of(cli)->by_file) r = EXIT_OK; /* no app yet */
    }
    return r;
}
