// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/operations/containers/usage_poll.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "stats [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Show the CPU and memory usage of an app's containers, or of all apps if there is\n"
               "no Compose file. Updates every second until Ctrl-C. 100% is one CPU.",
    .max = -1,
};

struct stats {
    struct rows rows;
    struct live live;
};

static const struct field fields[] = {{"ID", NULL, NULL, COLUMN, "CONTAINER ID"},
                                      {"Container", NULL, NULL, COLUMN_NONE, NULL},
                                      {"Name", NULL, NULL, COLUMN, NULL},
                                      {"Node", NULL, NULL, COLUMN_OF_SEVERAL, NULL},
                                      {"CPUPerc", NULL, NULL, COLUMN, "CPU %"},
                                      {"MemUsage", NULL, NULL, COLUMN, "MEM USAGE / LIMIT"},
                                      {"MemPerc", NULL, NULL, COLUMN, "MEM %"},
                                      {"NetIO", NULL, NULL, COLUMN, "NET I/O"},
                                      {"BlockIO", NULL, NULL, COLUMN, "BLOCK I/O"},
                                      {"PIDs", NULL, NULL, COLUMN, "PIDS"},
                                      {0}};

static double percent(double part, double all) {
    return all > 0 ? 100 * part / all : 0;
}

/* "1.02kB / 0B" */
static json_t *format_size_pair(const char *(*size)(uint64_t n, char buf[static RENDER_BYTES_MAX]),
                                uint64_t x, uint64_t y) {
    char a[RENDER_BYTES_MAX], b[RENDER_BYTES_MAX];
    return need(json_sprintf("%s / %s", size(x, a), size(y, b)));
}

/* With Docker's field names. */
static json_t *row(const Orlop__TaskInfo *t, const Orlop__TaskUsage *now,
                   const Orlop__TaskUsage *before) {
    static const Orlop__TaskUsage none = ORLOP__TASK_USAGE__INIT;
    if (!now) now = &none;
    if (!before || before->cpu_usec > now->cpu_usec)
        before = now; /* the container has just started */
    double cpu = percent((double) (now->cpu_usec - before->cpu_usec),
                         (double) (now->time_usec - before->time_usec));
    double memory = percent((double) now->memory_bytes, (double) now->memory_limit_bytes);
    char id[13];
    (void) snprintf(id, sizeof id, "%s", t->container);
    return need(json_pack(
        "{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "Name", t->name, "Container", id,
        "ID", id, "Node", t->node, "CPUPerc", json_sprintf("%.2f%%", cpu), "MemUsage",
        format_size_pair(render_binary, now->memory_bytes, now->memory_limit_bytes), "MemPerc",
        json_sprintf("%.2f%%", memory), "NetIO",
        format_size_pair(render_si, now->received_bytes, now->sent_bytes), "BlockIO",
        format_size_pair(render_si, now->read_bytes, now->written_bytes), "PIDs",
        json_sprintf("%llu", (unsigned long long) now->pids)));
}

static int print_stats_sample(void *ctx, const struct usage_poll_sample *seen) {
    const struct stats *q = ctx;
    struct rows how = q->rows;
    json_t *rows = need(json_array());
    for (size_t i = 0; i < seen->containers->n_tasks; i++) {
        const Orlop__TaskInfo *t = seen->containers->tasks[i];
        const Orlop__TaskUsage *now = usage_poll_find(seen->now, t->task);
        if (now || q->live.of.all)
            ensure(json_array_append_new(rows,
                                         row(t, now, usage_poll_find(seen->before, t->task))) == 0);
    }
    how.several = seen->containers->nodes > 1;
    how.stream = q->live.stream;
    return rows_print(&how, rows);
}

int cmd_stats(struct cli *cli, int argc, char **argv) {
    struct stats q = {
        .rows = {.usage = &usage,
                 .fields = fields,
                 .json = mode_of(cli)->json_lines ? ROWS_DOCKER_LINES : ROWS_ARRAY},
        .live = {.rates = true, .stream = true, .print = print_stats_sample, .ctx = &q}};
    bool no_trunc, quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &q.live.of.all, "include those that are not running"},
        {0, "no-stream", NULL, OPT_CLEAR, &q.live.stream, "print one sample and exit"},
        ROWS_FORMAT(&q.rows.format),
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only IDs"},
        {0, "no-trunc", NULL, OPT_FLAG, &no_trunc, NULL}, /* nothing is truncated */
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    q.live.of.names = &args;
    if (quiet) q.rows.only = "ID";
    r = rows_check_format(&usage, q.rows.format);
    auto_free char *app = NULL;
    if (!r) r = project_app(cli, true, &app);
    q.live.of.app = app;
    if (!r) r = usage_poll_run(cli, &q.live);
    return r;
}
