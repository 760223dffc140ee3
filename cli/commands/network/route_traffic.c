// SPDX-License-Identifier: Apache-2.0
#include "route_traffic.h"

#include <inttypes.h>
#include <strings.h>
#include <sys/stat.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/request_counts.h"

static const struct usage route_logs_usage = {
    .dry_run = true,
    .line = "route logs [OPTIONS] [SERVICE]",
    .summary = "Show the latest requests to the app's routes, oldest first. Route nodes keep\n"
               "them for up to seven days.",
    .examples = "orlop route logs --status 5xx --since 1h\n"
                "orlop route logs web --revision 12 --format json",
    .max = 1};
static const struct usage route_stats_usage = {
    .dry_run = true,
    .line = "route stats [OPTIONS]",
    .summary = "Show the requests, status classes and latency of each route and revision since\n"
               "the route nodes' agents started. Without a Compose file or -p, show all apps."};

static int report_unresponsive_nodes(const char *const *nodes, size_t n) {
    fflush(stdout);
    for (size_t i = 0; i < n; i++)
        render_message("orlop: route node %s did not respond; its requests are missing", nodes[i]);
    return n ? EXIT_FAILED : 0;
}

/* --- logs ------------------------------------------------------------------------------------ */

static void number_cell(struct table_out *t, uint64_t n) {
    if (n)
        table_cell(t, "%" PRIu64, n);
    else
        table_cell(t, "-");
}

static void print_requests(const Orlop__RouteLogs *logs) {
    static const char *const head[] = {"TIME",   "SERVICE", "REVISION", "CLIENT",
                                       "STATUS", "LATENCY", "BYTES",    "REQUEST"};
    char stamp[DURATION_STAMP_MAX];
    struct table_out t;
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < logs->n_requests; i++) {
        const Orlop__RequestRecord *m = logs->requests[i];
        table_cell(&t, "%.23sZ",
                   duration_stamp((int64_t) ((uint64_t) m->time_unix_ms * 1000000), stamp));
        table_cell(&t, "%s", m->service);
        number_cell(&t, m->revision);
        table_cell(&t, "%s", m->client);
        number_cell(&t, m->status);
        table_cell(&t, "%ums", m->latency_ms);
        table_cell(&t, "%" PRIu64, m->response_bytes);
        table_cell(&t, "%s %s%s", m->method, m->host, m->path);
    }
    table_print(&t);
}

static int parse_time_option(const char *option, const char *text, int64_t *ret_ms) {
    int64_t ns = 0;
    if (text && duration_parse_time(text, clock_unix_ns(), &ns) < 0)
        return args_error(&route_logs_usage, "--%s: '%s' is neither a duration nor a time", option,
                          text);
    *ret_ms = ns / 1000000;
    return 0;
}

static int parse_status_option(const char *text, Orlop__RouteLogsRequest *q) {
    if (!text) return 0;
    if (*text >= '1' && *text <= '5' && strcasecmp(text + 1, "xx") == 0) {
        q->status_min = (uint32_t) (*text - '0') * 100;
        q->status_max = *text == '5' ? 999 : q->status_min + 99;
        return 0;
    }
    if (str_to_u32(text, 999, &q->status_min) < 0 || q->status_min < 100)
        return args_error(&route_logs_usage,
                          "--status: '%s' is neither a status (404) nor a class (5xx)", text);
    q->status_max = q->status_min;
    return 0;
}

static int show_requests(struct cli *cli, Orlop__RouteLogsRequest q, bool json) {
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__RouteLogs *logs;
    int r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    q.app = app;
    if (!r) r = client_call(c, ORLOP__TRAFFIC_METHOD__ROUTE_LOGS, &q, &a, &logs);
    if (r) return r;
    if (logs->more)
        render_message("orlop: older requests also match; use --tail or --until to see them");
    if (json)
        r = render_json(
            render_json_list(logs->n_requests, (ProtobufCMessage *const *) logs->requests));
    else
        print_requests(logs);
    return r ? r : report_unresponsive_nodes(logs->missing_nodes, logs->n_missing_nodes);
}

/* -f is --follow in `orlop logs`, but names a Compose file here, so "-f web" consumes the service. */
static int reject_f_meant_as_follow(const struct strv *files) {
    for (size_t i = 0; i < files->n; i++) {
        const char *name = files->v[i];
        struct stat st;
        /* A service is often built from a directory of the same name. */
        if (str_eq(name, "-") || strpbrk(name, "./") ||
            (stat(name, &st) == 0 && !S_ISDIR(st.st_mode)))
            continue;
        return args_error(
            &route_logs_usage,
            "there is no Compose file '%s': -f means --file here, and --follow is not supported",
            name);
    }
    return 0;
}

int cmd_route_logs(struct cli *cli, int argc, char **argv) {
    Orlop__RouteLogsRequest q = ORLOP__ROUTE_LOGS_REQUEST__INIT;
    const char *format = NULL, *since = NULL, *until = NULL, *status = NULL;
    uint32_t revision = 0;
    bool json;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "since", "TIME", OPT_TEXT, &since, "start at a timestamp or relative time (10m)"},
        {0, "until", "TIME", OPT_TEXT, &until, "end at a timestamp or relative time"},
        {0, "status", "STATUS", OPT_TEXT, &status, "only this status (404) or class (5xx)"},
        {0, "revision", "N", OPT_NUMBER, &revision, "only requests to containers of this revision"},
        {'n', "tail", "N", OPT_NUMBER, &q.tail, "number of requests, up to 10000 (default 100)"},
        {0, "follow", NULL, OPT_REFUSED, NULL, "run the command again with --since"},
        {0, "format", "table|json", OPT_TEXT, &format, "output format"},
        {0}};
    q.tail = REQUEST_TAIL_DEFAULT;
    int r = args_parse(cli, &route_logs_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (!q.tail || q.tail > REQUEST_TAIL_MAX)
        return args_error(&route_logs_usage, "--tail must be from 1 to %d", REQUEST_TAIL_MAX);
    r = reject_f_meant_as_follow(&cli->project.files);
    if (!r) r = args_format(&route_logs_usage, format, &json);
    if (!r) r = parse_time_option("since", since, &q.since_unix_ms);
    if (!r) r = parse_time_option("until", until, &q.until_unix_ms);
    if (!r) r = parse_status_option(status, &q);
    q.revision = revision;
    if (args.n) q.service = args.operands[0];
    return r ? r : show_requests(cli, q, json);
}

/* --- stats ----------------------------------------------------------------------------------- */

static void stats_row(struct table_out *t, const Orlop__RouteStats *route, uint64_t revision,
                      const Orlop__RequestCounts *m) {
    if (!m || m->n_statuses < REQUEST_CLASSES) return;
    const uint32_t quantiles[] = {m->p50_ms, m->p95_ms, m->p99_ms};
    table_cell(t, "%s", route->route);
    table_cell(t, "%s", route->app);
    table_cell(t, "%s", route->service);
    if (revision)
        number_cell(t, revision);
    else
        table_cell(t, "all");
    table_cell(t, "%" PRIu64, m->requests);
    for (size_t i = 2; i < REQUEST_CLASSES; i++) table_cell(t, "%" PRIu64, m->statuses[i]);
    for (size_t i = 0; i < array_len(quantiles); i++) {
        if (m->requests)
            table_cell(t, "%ums", quantiles[i]);
        else
            table_cell(t, "-");
    }
}

static void print_route_stats(const Orlop__RouteStatsList *list) {
    static const char *const head[] = {"ROUTE", "APP", "SERVICE", "REVISION", "REQUESTS", "2XX",
                                       "3XX",   "4XX", "5XX",     "P50",      "P95",      "P99"};
    struct table_out t;
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < list->n_routes; i++) {
        const Orlop__RouteStats *m = list->routes[i];
        stats_row(&t, m, 0, m->total);
        for (size_t k = 0; k < m->n_revisions; k++)
            stats_row(&t, m, m->revisions[k]->revision, m->revisions[k]->total);
    }
    table_print(&t);
}

int cmd_route_stats(struct cli *cli, int argc, char **argv) {
    Orlop__RouteStatsRequest q = ORLOP__ROUTE_STATS_REQUEST__INIT;
    const char *format = NULL;
    bool json;
    auto_args struct args args = {0};
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__RouteStatsList *list;
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    int r = args_parse(cli, &route_stats_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = args_format(&route_stats_usage, format, &json);
    if (!r) r = project_app(cli, true, &app);
    if (!r) r = client_open(cli, &c);
    if (app) q.app = app;
    if (!r) r = client_call(c, ORLOP__TRAFFIC_METHOD__ROUTE_STATS, &q, &a, &list);
    if (r) return r;
    if (json)
        r = render_json(render_json_list(list->n_routes, (ProtobufCMessage *const *) list->routes));
    else
        print_route_stats(list);
    if (!r && list->truncated)
        r = cli_fail(EXIT_FAILED, "more routes are not shown; select an app");
    return r ? r : report_unresponsive_nodes(list->missing_nodes, list->n_missing_nodes);
}
