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
    .summary = "List who changed what and when, oldest first. The cluster keeps the records of\n"
               "30 days, and at least 10,000. Only administrators can read them.",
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

/* OLDER is the response for the time up to the first record of LIST, so it repeats the records of that time. */
static void prepend_older_records(Orlop__AuditList *list, const Orlop__AuditList *older,
                                  struct arena *a) {
    const int64_t boundary_ms = list->records[0]->time_unix_ms;
    const size_t total = list->n_records + list->omitted;
    Orlop__AuditRecord **all =
        need(arena_alloc(a, (older->n_records + list->n_records) * sizeof *all));
    size_t n = 0;
    for (size_t i = 0; i < older->n_records; i++) all[n++] = older->records[i];
    for (size_t i = 0; i < list->n_records; i++)
        if (list->records[i]->time_unix_ms > boundary_ms) all[n++] = list->records[i];
    list->records = all;
    list->n_records = n;
    list->omitted = n < total ? (uint32_t) (total - n) : 0;
}

/* A response has only the newest records, so this requests older ones for as long as there are any. */
static int fetch_records(struct client *c, int64_t since_ms, struct arena *a,
                         Orlop__AuditList **ret) {
    Orlop__AuditListRequest q = ORLOP__AUDIT_LIST_REQUEST__INIT;
    Orlop__AuditList *list, *page;
    q.since_unix_ms = since_ms;
    int r = client_call(c, ORLOP__PROBLEMS_METHOD__AUDIT_LIST, &q, a, &list);
    if (r) return r;

    for (page = list; page->omitted && page->n_records;) {
        const int64_t oldest_ms = list->records[0]->time_unix_ms;
        if (q.until_unix_ms && oldest_ms >= q.until_unix_ms) break; /* a whole page has one time */
        q.until_unix_ms = oldest_ms;
        r = client_call(c, ORLOP__PROBLEMS_METHOD__AUDIT_LIST, &q, a, &page);
        if (r) return r;
        prepend_older_records(list, page, a);
    }
    *ret = list;
    return 0;
}

static void mention_missing_records(const Orlop__AuditList *list) {
    char stamp[DURATION_STAMP_MAX];
    fflush(stdout);
    if (list->omitted) render_message("%u more records are not shown", list->omitted);
    if (list->dropped_until_unix_ms)
        render_message("the log has dropped records up to %.19sZ",
                       duration_stamp(list->dropped_until_unix_ms * 1000000, stamp));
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
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__AuditList *list;
    r = client_open(cli, &c);
    if (!r) r = fetch_records(c, since_ns / 1000000, &a, &list);
    if (r) return r;
    if (json)
        r = render_json(
            render_json_list(list->n_records, (ProtobufCMessage *const *) list->records));
    else
        print_records(list);
    mention_missing_records(list);
    return r;
}
