// SPDX-License-Identifier: Apache-2.0
/* `orlop tenant usage`. */
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/output/render.h"
#include "usage.pb-c.h"

static const struct usage usage = {
    .line = "tenant usage [OPTIONS] [NAME]",
    .summary = "Show what tenants have used on each day (UTC), including removed tenants.",
    .examples = "orlop tenant usage --since 2026-01-01 --until 2026-01-31 --format csv",
    .max = 1};

static json_t *show_seconds(json_t *ms, const struct field_of *) {
    return need(json_sprintf("%.1f", (double) json_integer_value(ms) / 1000));
}

static json_t *show_gib_hours(json_t *mib_seconds, const struct field_of *) {
    return need(json_sprintf("%.3f", (double) json_integer_value(mib_seconds) / 1024 / 3600));
}

static const struct field fields[] = {
    {"Tenant", "tenant", NULL, COLUMN, NULL},
    {"Day", "day", NULL, COLUMN, NULL},
    {"CPU", "cpu_ms", show_seconds, COLUMN, "CPU S"},
    {"ReservedCPU", "reserved_cpu_ms", show_seconds, COLUMN, "RESERVED CPU S"},
    {"Memory", "memory_mib_seconds", show_gib_hours, COLUMN, "MEMORY GIB-H"},
    {"Disk", "disk_mib_seconds", show_gib_hours, COLUMN, "DISK GIB-H"},
    {"Sent", "sent_bytes", rows_bytes, COLUMN, NULL},
    {0}};

/* The columns are the members of the JSON. Tenants' names need no quoting. */
static void print_csv(const Orlop__TenantUsageList *m) {
    puts("tenant,day,cpu_ms,reserved_cpu_ms,memory_mib_seconds,disk_mib_seconds,sent_bytes,"
         "tenant_created_unix_ms,uncounted_seconds");
    for (size_t i = 0; i < m->n_days; i++) {
        const Orlop__TenantUsageDay *d = m->days[i];
        printf("%s,%s,%ju,%ju,%ju,%ju,%ju,%jd,%ju\n", d->tenant, d->day, (uintmax_t) d->cpu_ms,
               (uintmax_t) d->reserved_cpu_ms, (uintmax_t) d->memory_mib_seconds,
               (uintmax_t) d->disk_mib_seconds, (uintmax_t) d->sent_bytes,
               (intmax_t) d->tenant_created_unix_ms, (uintmax_t) d->uncounted_seconds);
    }
}

static void warn_of_silent_nodes(const Orlop__TenantUsageList *m) {
    if (!m->incomplete) return;
    fputs("orlop: warning: CPU time and sent bytes are incomplete until all nodes report", stderr);
    for (size_t i = 0; i < m->n_silent_nodes; i++)
        fprintf(stderr, "%s%s", i ? ", " : ": ", m->silent_nodes[i]);
    fputc('\n', stderr);
}

static void warn_of_outages(const Orlop__TenantUsageList *m) {
    for (size_t i = 0; i < m->n_days; i++)
        if (m->days[i]->uncounted_seconds)
            render_message("orlop: warning: %s, %s: limits were not counted for %ju s, in which no "
                           "scheduler ran or the clock jumped",
                           m->days[i]->tenant, m->days[i]->day,
                           (uintmax_t) m->days[i]->uncounted_seconds);
}

int cmd_tenant_usage(struct cli *cli, int argc, char **argv) {
    Orlop__TenantUsageRequest q = ORLOP__TENANT_USAGE_REQUEST__INIT;
    struct rows rows = {.usage = &usage, .fields = fields};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__TenantUsageList *response;
    const struct opt opts[] = {
        {0, "since", "DATE", OPT_TEXT, &q.since,
         "the first day (default: 30 days before the last)"},
        {0, "until", "DATE", OPT_TEXT, &q.until, "the last day (default: today)"},
        {0, "format", "table|json|csv|TEMPLATE", OPT_TEXT, &rows.format,
         "a Go template is like '{{.Tenant}} {{.CPU}}'"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    const bool csv = rows.format && str_eq(rows.format, "csv");
    if (args.n) q.name = args.operands[0];
    if (!csv && rows.format && !strstr(rows.format, "{{") && !rows_is_json(rows.format) &&
        !str_eq(rows.format, "table"))
        return args_error(&usage, "--format: '%s' is not table, json, csv or a template",
                          rows.format);
    if (!csv) r = rows_check_format(&usage, rows.format);
    if (!r) r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__USAGE_METHOD__TENANT_USAGE, &q, &a, &response);
    if (r) return r;
    warn_of_silent_nodes(response);
    warn_of_outages(response);
    if (!rows.format && !response->n_days)
        fputs("orlop: no usage on these days; only tenants are counted\n", stderr);
    if (csv) {
        print_csv(response);
        return EXIT_OK;
    }
    json_auto_t *all = render_json_of(&response->base);
    return rows_print(&rows, json_incref(json_object_get(all, "days")));
}
