// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/output/render.h"
#include "problems.pb-c.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "status [OPTIONS]",
    .summary = "List the current problems of the whole cluster, each with a remedy. The exit code\n"
               "is 0 without problems, 8 with only warnings, and 9 with a critical problem.",
    .examples = "orlop status\n"
                "orlop status --format json",
};

static void print_summary(const Orlop__ClusterStatus *st) {
    printf("Health:      %s\n", render_printable(st->health));
    if (st->schedulers) {
        printf("Schedulers:  %u of %u reachable%s%s\n", st->schedulers_up, st->schedulers,
               *st->leader ? ", leader " : "", render_printable(st->leader));
        if (st->has_leader)
            printf("Nodes:       %u of %u up\n", st->nodes_up, st->nodes);
        else if (st->state_unknown)
            puts("Nodes:       unknown");
        else
            printf("Nodes:       %u, state unknown\n", st->nodes);
    }
    if (st->state_unknown)
        puts("Apps:        unknown");
    else
        printf("Apps:        %u\n", st->apps);
    if (st->critical || st->warnings)
        printf("Problems:    %u critical, %u warning%s\n", st->critical, st->warnings,
               st->warnings == 1 ? "" : "s");
    else
        printf("Problems:    %s\n", st->has_leader ? "none" : "unknown");
    if (st->state_unknown)
        puts("\nThis scheduler has had no leader since it started, so problems of nodes and apps "
             "are unknown.");
    else if (!st->has_leader)
        puts("\nThe cluster has no leader, so problems of nodes and apps may be out of date.");
}

static void print_standbys(const Orlop__ClusterStatus *st) {
    static const char *const head[] = {"SERVICE", "PRIMARY", "STANDBY", "STATE", "LAG", "FAILOVER"};
    struct table_out t;
    if (!st->n_standbys) return;
    putchar('\n');
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < st->n_standbys; i++) {
        const Orlop__StandbyStatus *s = st->standbys[i];
        char lag[DURATION_TEXT_MAX];
        table_cell(&t, "%s/%s%s%s", s->app, s->service, *s->tenant ? " of tenant " : "", s->tenant);
        table_cell(&t, "%s", *s->primary ? s->primary : "-");
        table_cell(&t, "%s", *s->node ? s->node : "-");
        table_cell(&t, "%s", s->state);
        table_cell(&t, "%s", s->lag_known ? duration_exact(s->lag_ms, lag) : "unknown");
        table_cell(&t, "%s", s->automatic ? "automatic" : s->copy_unix_ms ? "manual" : "-");
    }
    table_print(&t);
}

static void print_pinned(const Orlop__ClusterStatus *st) {
    if (st->n_pinned) puts("\nPinned to a node by anonymous volumes (see `orlop why SERVICE`):");
    for (size_t i = 0; i < st->n_pinned; i++) {
        const Orlop__PinnedService *s = st->pinned[i];
        printf("  %s/%s%s%s on %s\n", render_printable(s->app), render_printable(s->service),
               *s->tenant ? " of tenant " : "", render_printable(s->tenant),
               render_printable(s->node));
    }
    if (st->pinned_omitted) printf("  and %u more\n", st->pinned_omitted);
}

static void print_problem(const Orlop__Problem *m, const char *indent) {
    char age[RENDER_AGE_MAX], stamp[DURATION_STAMP_MAX];
    printf("\n%s%s  %s  ", indent, render_printable(m->severity), render_printable(m->code));
    if (*m->app)
        printf("%s%s%s", render_printable(m->app), *m->service ? "/" : "",
               render_printable(m->service));
    else
        printf("%s", *m->node ? render_printable(m->node) : "cluster");
    if (*m->tenant) printf(" of tenant %s", render_printable(m->tenant));
    printf("  (%s)\n%s  %s\n%s  Remedy: %s\n", render_age(m->since_unix_ms, age), indent,
           render_printable(m->text), indent, render_printable(m->remedy));
    if (m->silenced_until_unix_ms)
        printf("%s  Silenced until %.19sZ\n", indent,
               duration_stamp(m->silenced_until_unix_ms * 1000000, stamp));
}

/* A cause is a problem of the same tenant, or of the cluster. */
static size_t find_root(const Orlop__ClusterStatus *st, const struct map *by_key, size_t index) {
    const Orlop__Problem *m = st->problems[index];
    auto_free char *key = need(mem_printf("%s/%s", m->tenant, m->cause));
    Orlop__Problem **root = map_get(by_key, key);
    if (!root) root = map_get(by_key, key + strlen(m->tenant));
    return root && !*(*root)->cause ? (size_t) (root - st->problems) : index;
}

/* Prints each incident at the place of its most urgent problem: the cause, and its followers indented. */
static void print_incidents(const Orlop__ClusterStatus *st) {
    const size_t n = st->n_problems, printed = SIZE_MAX;
    auto_free size_t *roots = need(mem_array(n + 1, sizeof *roots));
    struct map by_key = {0};
    for (size_t i = 0; i < n; i++) {
        const Orlop__Problem *m = st->problems[i];
        auto_free char *key =
            need(mem_printf("%s/%s/%s/%s/%s", m->tenant, m->code, m->app, m->service, m->node));
        ensure(map_set(&by_key, key, &st->problems[i]) == 0);
    }
    for (size_t i = 0; i < n; i++) roots[i] = find_root(st, &by_key, i);
    map_fini(&by_key);

    for (size_t i = 0; i < n; i++) {
        const size_t root = roots[i];
        if (root == printed) continue;
        print_problem(st->problems[root], "");
        for (size_t k = i; k < n; k++) {
            if (roots[k] != root) continue;
            if (k != root) print_problem(st->problems[k], "    ");
            roots[k] = printed;
        }
    }
}

static int print_status(const Orlop__ClusterStatus *st, bool json) {
    size_t total = (size_t) st->critical + st->warnings;
    if (json) {
        int r = render_json(render_json_of(&st->base));
        if (r) return r;
    } else {
        print_summary(st);
        print_standbys(st);
        print_pinned(st);
        print_incidents(st);
        if (total > st->n_problems) printf("\n%zu more are not shown.\n", total - st->n_problems);
    }
    return st->critical || !st->has_leader ? EXIT_CRITICAL : st->warnings ? EXIT_WARNINGS : EXIT_OK;
}

int cmd_status(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    bool json;
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = args_format(&usage, format, &json);
    if (r) return r;
    Orlop__ClusterStatusRequest q = ORLOP__CLUSTER_STATUS_REQUEST__INIT;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ClusterStatus *response;
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS, &q, &a, &response);
    if (!r) r = print_status(response, json);
    return r;
}
