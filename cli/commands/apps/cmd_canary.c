// SPDX-License-Identifier: Apache-2.0
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/duration.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "traffic.pb-c.h"
#include <inttypes.h>

static const struct usage canary_ls_usage = {
    .line = "canary ls [OPTIONS]",
    .summary = "List the canary releases in progress in all apps, with the 5xx responses and\n"
               "requests of the new and the old revision."};
static const struct usage promote_usage = {
    .line = "canary promote [OPTIONS] [SERVICE]",
    .summary = "End the app's canary releases, or that of SERVICE, and start replacing the\n"
               "remaining replicas.",
    .max = 1};
static const struct usage abort_usage = {
    .line = "canary abort [OPTIONS] [SERVICE]",
    .summary = "End the app's canary releases, or that of SERVICE, and return all requests to\n"
               "the old revision. A waiting 'orlop up' fails.",
    .max = 1};

static json_t *format_traffic_percent(json_t *value, const struct field_of *) {
    return need(json_sprintf("%lld%%", json_integer_value(value)));
}

static json_t *format_error_ratio(json_t *counts, const char *errors, const char *requests) {
    if (!json_is_object(counts)) return need(json_string("unknown"));
    return need(json_sprintf("%lld/%lld", json_integer_value(json_object_get(counts, errors)),
                             json_integer_value(json_object_get(counts, requests))));
}

static json_t *show_new_errors(json_t *value, const struct field_of *) {
    return format_error_ratio(value, "new_errors", "new_requests");
}

static json_t *show_old_errors(json_t *value, const struct field_of *) {
    return format_error_ratio(value, "old_errors", "old_requests");
}

static json_t *format_time_remaining(json_t *value, const struct field_of *) {
    char text[DURATION_TEXT_MAX];
    int64_t ms = json_integer_value(value) - clock_unix_ms();
    return need(json_string(ms > 0 ? duration_text(ms, text) : ""));
}

static const struct field canary_fields[] = {
    {"App", "app", NULL, COLUMN, NULL},
    {"Service", "service", NULL, COLUMN, NULL},
    {"Revision", "revision", NULL, COLUMN, NULL},
    {"OldRevision", "old_revision", NULL, COLUMN_NONE, NULL},
    {"Share", "percent", format_traffic_percent, COLUMN_NONE, NULL},
    {"NewErrors", "counts", show_new_errors, COLUMN, "NEW 5XX"},
    {"OldErrors", "counts", show_old_errors, COLUMN, "OLD 5XX"},
    {"Remaining", "until_unix_ms", format_time_remaining, COLUMN, NULL},
    {"State", "state", NULL, COLUMN, NULL},
    {0}};

static int canary_ls(struct cli *cli, int argc, char **argv) {
    Orlop__CanaryListRequest q = ORLOP__CANARY_LIST_REQUEST__INIT;
    const struct list_command verb = {.usage = &canary_ls_usage,
                                      .method = ORLOP__TRAFFIC_METHOD__CANARY_LIST,
                                      .of_tenants = true,
                                      .request = &q.base,
                                      .app = &q.app,
                                      .fields = canary_fields,
                                      .key = "Service"};
    return list_run(cli, &verb, argc, argv);
}

/* Sets Q->revision, so that the decision cannot reach a release that arrives meanwhile. Without --revision, a canary
 * that has served nothing yet may be such a release too, which is why the result names the revision. */
static int pin_revision(struct client *c, Orlop__CanaryDecideRequest *q) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AppStatusRequest request = ORLOP__APP_STATUS_REQUEST__INIT;
    const Orlop__AppStatusAnswer *status;
    if (q->revision) return 0;
    request.app = q->app;
    const int r = client_call(c, ORLOP__METHOD__APP_STATUS, &request, &a, &status);
    if (!r) q->revision = status->revision;
    return r;
}

static int run_promote_or_abort(struct cli *cli, const struct usage *u, char *action, int argc,
                                char **argv) {
    Orlop__CanaryDecideRequest q = ORLOP__CANARY_DECIDE_REQUEST__INIT;
    auto_args struct args args = {0};
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    uint32_t revision = 0;
    const struct opt opts[] = {{0, "revision", "NUMBER", OPT_NUMBER, &revision,
                                "fail unless this is the app's newest revision"},
                               {0}};
    int r = args_parse(cli, u, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    q.app = app;
    q.action = action;
    if (args.n) q.service = args.operands[0];
    q.revision = revision;
    r = pin_revision(c, &q);
    if (!r) r = client_write(c, ORLOP__TRAFFIC_METHOD__CANARY_DECIDE, &q);
    if (!r)
        render_message("%s: the canary of revision %" PRIu64 " is %s", app, q.revision,
                       str_eq(action, "promote") ? "promoted" : "aborted");
    return r;
}

static int canary_promote(struct cli *cli, int argc, char **argv) {
    return run_promote_or_abort(cli, &promote_usage, (char[]){"promote"}, argc, argv);
}

static int canary_abort(struct cli *cli, int argc, char **argv) {
    return run_promote_or_abort(cli, &abort_usage, (char[]){"abort"}, argc, argv);
}

static const struct cli_command canary_verbs[] = {
    {"ls", "list canary releases in progress", canary_ls},
    {"promote", "roll out the new revision now", canary_promote},
    {"abort", "return to the old revision", canary_abort},
    {0}};

int cmd_canary(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, canary_verbs);
}
