// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <time.h>

#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/docker/process.h"
#include "cli/operations/containers/usage_poll.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "top [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "List the processes in an app's containers as seen from the host, or those of all\n"
               "apps if there is no Compose file.",
    .max = -1,
};

static json_t *process_rows(const Orlop__TaskInfo *task, const Orlop__TaskUsage *u) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < u->n_processes; i++) {
        json_t *one = render_json_of(&u->processes[i]->base);
        ensure(json_object_set_new(one, "container", json_string(task->name)) == 0);
        ensure(json_object_set_new(one, "service", json_string(task->service)) == 0);
        ensure(json_array_append_new(list, one) == 0);
    }
    return list;
}

/* TO is stderr if stdout is machine-readable. */
static void print_unlisted_processes_note(FILE *to, const Orlop__TaskInfo *task,
                                          const Orlop__TaskUsage *u) {
    if (u->own_kernel)
        fprintf(to,
                "%s is a micro-VM, so its node cannot list its processes; try 'orlop exec %s ps'\n",
                task->name, task->name);
    else if (u->unlisted)
        fprintf(to, "and %u more\n", u->unlisted);
}

static int print_process_tables(void *ctx, const struct usage_poll_sample *seen) {
    const struct rows *rows = ctx;
    bool tables = !rows->only && (!rows->format || str_eq(rows->format, "table"));
    json_t *all = need(json_array());
    for (size_t i = 0; i < seen->containers->n_tasks; i++) {
        const Orlop__TaskInfo *task = seen->containers->tasks[i];
        const Orlop__TaskUsage *u = usage_poll_find(seen->now, task->task);
        if (!u) continue;
        json_t *list = process_rows(task, u);
        if (tables) {
            puts(task->name);
            /* Only templates can fail. */
            if (!u->own_kernel) (void) rows_print(rows, json_incref(list));
            print_unlisted_processes_note(stdout, task, u);
            putchar('\n');
        } else {
            ensure(json_array_extend(all, list) == 0);
            print_unlisted_processes_note(stderr, task, u);
        }
        json_decref(list);
    }
    if (!tables) return rows_print(rows, all);
    json_decref(all);
    return 0;
}

int cmd_top(struct cli *cli, int argc, char **argv) {
    struct rows rows = {.usage = &usage, .fields = docker_process_fields};
    struct live q = {.processes = true, .print = print_process_tables, .ctx = &rows};
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "stream", NULL, OPT_FLAG, &q.stream, "refresh every second until Ctrl-C"},
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only host PIDs"},
        ROWS_FORMAT(&rows.format),
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    q.of.names = &args;
    if (quiet) rows.only = "PID";
    rows.stream = q.stream;
    r = rows_check_format(&usage, rows.format);
    auto_free char *app = NULL;
    if (!r) r = project_app(cli, true, &app);
    q.of.app = app;
    if (!r) r = usage_poll_run(cli, &q);
    return r;
}
