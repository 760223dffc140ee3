// SPDX-License-Identifier: Apache-2.0
#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/output/render.h"
#include "problems.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "audit [OPTIONS]",
    .summary = "List who changed what and when, oldest first. The cluster keeps 10,000 records.\n"
               "Only administrators can read them.",
    .examples = "orlop audit --since 24h\n"
                "orlop --tenant acme audit --format json",
};

static void print_records(const Orlop__AuditList *list) {
    static const char *const head[] = {"TIME", "USER", "TENANT", "ACTION", "RESULT", "TARGET"};
    char stamp[DURATION_STAMP_MAX];
    struct table_out t;
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < list->n_records; i++) {
        const Orlop__AuditRecord *m = list->records[i];
        table_cell(&t, "%.19sZ", duration_stamp(m->time_unix_ms * 1000000, stamp));
        table_cell(&t, "%s", m->user);
        table_cell(&t, "%s", *m->tenant ? m->tenant : "-");
        table_cell(&t, "%s", m->action);
        table_cell(&t, "%s", m->result);
        table_cell(&t, "%s", m->target);
    }
    table_print(&t);
}

int cmd_audit(struct cli *cli, int argc, char **argv) {
    const char *format = NULL, *since = NULL;
    int64_t since_ns = 0;
    bool json;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "since", "TIME", OPT_TEXT, &since, "start at a timestamp or relative time (10m)"},
        {0, "format", "table|json", OPT_TEXT, &format, "output format"},
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = args_format(&usage, format, &json);
    if (r) return r;
    if (since && duration_parse_time(since, clock_unix_ns(), &since_ns) < 0)
        return args_error(&usage, "--since: '%s' is neither a duration nor a time", since);
    Orlop__AuditListRequest q = ORLOP__AUDIT_LIST_REQUEST__INIT;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__AuditList *list;
    q.since_unix_ms = since_ns / 1000000;
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__PROBLEMS_METHOD__AUDIT_LIST, &q, &a, &list);
    if (r) return r;
    if (json)
        return render_json(
            render_json_list(list->n_records, (ProtobufCMessage *const *) list->records));
    print_records(list);
    return 0;
}
