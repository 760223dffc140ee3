// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/local_node.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "cli/sim/step.h"
#include "cli/sim/svg.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/identity/age.h"

enum { BACKUP_MAX = 513 << 20, STEPS_FILE_MAX = 256 << 20, SHOWN_BYTES = 48 };

static const struct usage usage = {
    .dry_run = true,
    .line = "sim [OPTIONS] [STEP...]",
    .summary =
        "Simulate placement without changing anything. Each step is one argument:\n"
        "  nodes N [cpus=8] [memory=32g] [gpus=0] [LABEL=VALUE...]   rack=r{40}: r1 to r40\n"
        "  up [FILE] [as APP]\n"
        "  run APP [replicas=1] [cpus=N] [memory=SIZE]      an app with one service\n"
        "  scale APP SERVICE=N...                           or the whole app: scale APP x2\n"
        "  down APP\n"
        "  lose WHICH, drain WHICH                          a node, LABEL=VALUE, or a constraint\n"
        "  pack, spread                                     set the placement strategy\n"
        "The default step is up. Exits with 6 if a container remains unplaced.",
    .examples = "orlop sim --nodes 3\n"
                "orlop sim --from-cluster 'lose rack=3'\n"
                "orlop sim 'nodes 20 cpus=4' up 'scale shop x10'",
    .max = -1};

struct sim_options {
    bool from_cluster;
    const char *backup, *steps, *nodes, *format;
};

struct run {
    struct cli *cli;
    struct simulation *sim;
    struct arena arena;     /* of the last step */
    Orlop__SimOutcome last; /* allocated in `arena` */
    struct table_out table;
    json_t *steps; /* NULL: they go into the table */
};

/* --- the initial cluster ---------------------------------------------------------------------- */

static int append_chunk(void *ctx, const uint8_t *data, size_t len) {
    return buf_add(ctx, data, len);
}

static int fetch_state(struct cli *cli, char **ret, size_t *ret_len) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct client *c = NULL;
    struct err err = {0};
    struct buf data;
    int code = client_open(cli, &c);
    if (code) return code;
    buf_init(&data, BACKUP_MAX);
    int r = client_stream(c, ORLOP__METHOD__BACKUP, &q.base, append_chunk, &data, &err);
    client_close(c);
    *ret_len = data.len;
    if (r == 0) *ret = need(buf_take(&data));
    buf_fini(&data);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

static int read_file(const char *path, size_t max, char **ret, size_t *ret_len) {
    int r = fd_read_file(AT_FDCWD, str_eq(path, "-") ? "/dev/stdin" : path, max, ret, ret_len);
    if (r == -EFBIG) return cli_fail(EXIT_USAGE, "%s has more than %zu MiB", path, max >> 20);
    return r < 0 ? cli_fail(EXIT_USAGE, "read %s: %s", path, err_text(r)) : 0;
}

static int load_initial_state(struct run *r, const struct sim_options *w) {
    auto_free char *data = NULL;
    struct err why = {0};
    size_t len = 0;
    int code = w->from_cluster ? fetch_state(r->cli, &data, &len)
               : w->backup     ? read_file(w->backup, BACKUP_MAX, &data, &len)
                               : 0;
    if (code) return code;
    if (data && age_detect_encryption((const uint8_t *) data, len) != AGE_OPEN)
        return cli_fail(EXIT_FAILED,
                        "the backup is encrypted: age -d FILE | orlop sim --from-backup - ...");
    if (r->cli->simulator->open((const uint8_t *) data, len, &r->sim, &why) == 0) return 0;
    return cli_fail(EXIT_FAILED, "%s", why.text);
}

/* --- steps ----------------------------------------------------------------------------------- */

static int load_app(struct run *r, struct step *s) {
    struct compose_project *p = NULL;
    const struct compose_options model = {.more = s->model, .no_files = true};
    struct cli with = *r->cli;
    const char *file = s->file ? need(arena_strdup(&r->arena, s->file)) : NULL;
    if (s->model) with.project = (struct project_flags){0};
    if (file) with.project.files = (struct strv){.v = &file, .n = 1};
    if (s->app) with.project.name = s->app;
    int code = project_load(&with, s->model ? &model : NULL, &p);
    if (!code && compose_to_manifest(p, &r->arena, &s->what.up) < 0) code = EXIT_MANIFEST;
    if (p) compose_print_issues(p, stderr);
    compose_project_free(p);
    return code;
}

static uint64_t count_unplaced(const Orlop__SimOutcome *o) {
    uint64_t n = 0;
    for (size_t i = 0; i < o->n_troubles; i++) n += o->troubles[i]->replicas;
    return n;
}

static void percent_cell(struct table_out *t, uint64_t part, uint64_t all) {
    table_cell(t, "%.0f%%", all ? 100.0 * (double) part / (double) all : 0.0);
}

static void record_step_outcome(struct run *r, const char *line) {
    const Orlop__SimOutcome *o = &r->last;
    if (r->steps) {
        json_t *j = need(json_pack("{s:s}", "step", line));
        ensure(json_object_update_new(j, render_json_of(&o->base)) == 0);
        ensure(json_array_append_new(r->steps, j) == 0);
        return;
    }
    const uint64_t counts[] = {o->placed, o->stopped, o->lost, o->running, count_unplaced(o)};
    table_cell(&r->table, "%s", line);
    for (size_t i = 0; i < array_len(counts); i++)
        table_cell(&r->table, "%llu", (unsigned long long) counts[i]);
    table_cell(&r->table, "%u of %u", o->nodes_used, o->nodes);
    percent_cell(&r->table, o->cpu_reserved_millis, o->cpu_millis);
    percent_cell(&r->table, o->memory_reserved_bytes, o->memory_bytes);
}

/* A NULL LINE reports the current state. WHERE prefixes error messages. */
static int run_sim_step(struct run *r, const char *line, const char *where) {
    struct step s = {.what = ORLOP__SIM_STEP__INIT};
    struct err why = {0};
    arena_fini(&r->arena);
    arena_init(&r->arena, SIZE_MAX / 2); /* the input is trusted */
    if (line && step_parse(line, &r->arena, &s, &why) < 0)
        return cli_fail(EXIT_USAGE, "%s: %s", where, why.text);
    int code = s.what.what_case == ORLOP__SIM_STEP__WHAT_UP ? load_app(r, &s) : 0;
    if (code) return cli_fail((enum exit_code) code, "%s: cannot load the app", where);
    bool empty = line && !r->last.nodes;
    int e = r->cli->simulator->step(r->sim, &s.what, &r->arena, &r->last, &why);
    if (e < 0)
        return cli_fail(cli_exit_of(e), "%s: %s%s", where, why.text,
                        e == -ENOENT && empty ? "; a simulation starts empty without --from-cluster"
                                              : "");
    record_step_outcome(r, line ? line : "(as it is)");
    return 0;
}

static int run_step_argument(struct run *r, const char *line) {
    auto_free char *where = need(mem_printf("step '%.*s'", SHOWN_BYTES, line));
    return run_sim_step(r, line, where);
}

static int run_steps_from_file(struct run *r, const char *path) {
    auto_free char *text = NULL;
    struct err err = {0};
    size_t number = 0;
    int code = 0;
    if (text_read(path, STEPS_FILE_MAX, TEXT_STRICT, &text, &err) < 0)
        return cli_fail(EXIT_USAGE, "read %s: %s", path, err.text);
    char *next = text;
    while (!code && next) {
        char *line = strsep(&next, "\n");
        auto_free char *where = need(mem_printf("%s:%zu", path, ++number));
        line += strspn(line, " \t");
        if (*line && *line != '#') code = run_sim_step(r, line, where);
    }
    return code;
}

static int run_all_steps(struct run *r, const struct sim_options *w, const struct args *args) {
    int code = w->from_cluster || w->backup ? run_sim_step(r, NULL, "the cluster") : 0;
    if (!code && w->nodes) {
        auto_free char *line = need(mem_printf("nodes %s", w->nodes));
        code = run_step_argument(r, line);
    }
    if (!code && w->steps) code = run_steps_from_file(r, w->steps);
    for (int i = 0; !code && i < args->n; i++) code = run_step_argument(r, args->operands[i]);
    return code || w->steps || args->n ? code : run_step_argument(r, "up");
}

/* --- results ---------------------------------------------------------------------------------- */

static void print_unplaced_replicas(const Orlop__SimOutcome *o, FILE *out) {
    for (size_t i = 0; i < o->n_troubles; i++) {
        const Orlop__SimTrouble *t = o->troubles[i];
        render_printable(t->why);
        fprintf(out, "%s/%s, %u replica%s: %s\n", t->app, t->service, t->replicas,
                t->replicas == 1 ? "" : "s", t->why);
    }
}

static int print_sim_results(struct run *r, const char *format) {
    Orlop__SimCluster cluster;
    if (str_eq(format, "table")) {
        table_print(&r->table);
        if (r->last.n_troubles) putchar('\n');
        print_unplaced_replicas(&r->last, stdout);
        return 0;
    }
    ensure(r->cli->simulator->cluster(r->sim, &r->arena, &cluster) == 0);
    if (str_eq(format, "svg")) {
        svg_print(&cluster, stdout);
        print_unplaced_replicas(&r->last, stderr);
        return 0;
    }
    json_t *j = need(json_pack("{s:O}", "steps", r->steps));
    ensure(json_object_update_new(j, render_json_of(&cluster.base)) == 0);
    return render_json(j);
}

static int simulate(struct cli *cli, const struct sim_options *w, const struct args *args) {
    static const char *const head[] = {"STEP",     "PLACED",     "STOPPED", "LOST",  "RUNNING",
                                       "UNPLACED", "NODES USED", "CPU",     "MEMORY"};
    struct run r = {.cli = cli, .steps = str_eq(w->format, "json") ? need(json_array()) : NULL};
    arena_init(&r.arena, SIZE_MAX / 2);
    table_begin(&r.table, head, array_len(head));
    int code = load_initial_state(&r, w);
    if (!code) code = run_all_steps(&r, w, args);
    if (!code) code = print_sim_results(&r, w->format);
    if (!code && r.last.n_troubles) code = EXIT_DEPLOYMENT;
    cli->simulator->close(r.sim);
    strv_fini(&r.table.cells);
    json_decref(r.steps);
    arena_fini(&r.arena);
    return code;
}

static int check_options(const struct cli *cli, const struct sim_options *w,
                         const struct args *args) {
    if (!str_eq(w->format, "table") && !str_eq(w->format, "json") && !str_eq(w->format, "svg"))
        return args_error(&usage, "--format must be table, json or svg");
    if (w->from_cluster && w->backup)
        return args_error(&usage, "--from-cluster and --from-backup are mutually exclusive");
    if (!w->from_cluster && !w->backup && !w->nodes && !w->steps && !args->n)
        return args_error(&usage, "no nodes to simulate; use --nodes N or --from-cluster");
    return cli->tenant ? args_error(&usage, "cannot simulate a single tenant; omit --tenant") : 0;
}

int cmd_sim(struct cli *cli, int argc, char **argv) {
    struct sim_options w = {.format = "table"};
    const struct opt opts[] = {
        {0, "nodes", "N", OPT_TEXT, &w.nodes, "start with the step 'nodes N'"},
        {0, "from-cluster", NULL, OPT_FLAG, &w.from_cluster,
         "start from the current cluster state"},
        {0, "from-backup", "FILE", OPT_TEXT, &w.backup,
         "start from a file written by 'orlop backup'"},
        {0, "steps", "FILE", OPT_TEXT, &w.steps,
         "read steps from a file, one per line (- for stdin)"},
        {0, "format", "FORMAT", OPT_TEXT, &w.format,
         "table, json, or svg (a diagram of the final placement)"},
        {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = check_options(cli, &w, &args);
    if (!r) r = cli->simulator ? simulate(cli, &w, &args) : local_node_exec("orlop-sim", cli->argv);
    return r;
}
