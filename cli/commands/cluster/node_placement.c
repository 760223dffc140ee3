// SPDX-License-Identifier: Apache-2.0
#include "node_placement.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/output/render.h"
#include "proto/model/limits.h"

static const struct usage usage = {
    .line = "node placement [OPTIONS]",
    .summary = "Show or set the placement policy. Running containers are not moved until you run\n"
               "'orlop node rebalance'."};

/* "150%", or "150". */
static int parse_percent_option(const char *option, const char *text, uint32_t *ret) {
    char digits[16];
    if (!text) return 0;
    size_t n = strlen(text);
    snprintf(digits, sizeof digits, "%.*s", (int) (n - (n && text[n - 1] == '%')), text);
    if (n < sizeof digits && str_to_u32(digits, LIMIT_OVERCOMMIT_PERCENT, ret) == 0 &&
        *ret >= LIMIT_OVERCOMMIT_LEAST_PERCENT)
        return 0;
    return args_error(&usage, "--%s takes %d%% to %d%%, not '%s'", option,
                      LIMIT_OVERCOMMIT_LEAST_PERCENT, LIMIT_OVERCOMMIT_PERCENT, text);
}

static int parse_strategy_option(const char *text, Orlop__Placing *ret) {
    if (!text) return 0;
    if (!str_eq(text, "spread") && !str_eq(text, "pack"))
        return args_error(&usage, "--strategy takes spread or pack, not '%s'", text);
    ret->strategy =
        *text == 'p' ? ORLOP__PLACING__STRATEGY__PACK : ORLOP__PLACING__STRATEGY__SPREAD;
    return 0;
}

static int set_placement_policy(struct client *c, Orlop__Placing *p, struct arena *a) {
    Orlop__NodePlacementRequest q = ORLOP__NODE_PLACEMENT_REQUEST__INIT;
    Orlop__WriteAnswer *answer;
    q.placing = p;
    return client_call_write(c, ORLOP__METHOD__NODE_PLACEMENT, &q, a, &answer);
}

static int show_placement_policy(struct client *c, bool json, struct arena *a) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__NodeListAnswer *answer;
    int r = client_call(c, ORLOP__METHOD__NODE_LIST, &q, a, &answer);
    if (r) return r;
    const Orlop__Placing *p = answer->placing;
    const char *strategy = p->strategy == ORLOP__PLACING__STRATEGY__PACK ? "pack" : "spread";
    const int cpu = (int) p->cpu_percent, memory = (int) p->memory_percent;
    if (json)
        return render_json(need(json_pack("{s:s, s:i, s:i}", "strategy", strategy, "cpu_percent",
                                          cpu, "memory_percent", memory)));
    printf("strategy  %s\ncpu       %d%%\nmemory    %d%%\n", strategy, cpu, memory);
    return 0;
}

int node_placement(struct cli *cli, int argc, char **argv) {
    const char *strategy = NULL, *cpu = NULL, *memory = NULL, *format = NULL;
    const struct opt opts[] = {
        {0, "strategy", "spread|pack", OPT_TEXT, &strategy,
         "spread over all nodes, or pack onto as few as possible"},
        {0, "cpu", "PERCENT", OPT_TEXT, &cpu,
         "share of a node's CPUs that can be reserved; above 100% overcommits"},
        {0, "memory", "PERCENT", OPT_TEXT, &memory,
         "share of a node's memory that can be reserved"},
        {0, "format", "FORMAT", OPT_TEXT, &format, "table or json"},
        {0}};
    auto_args struct args args = {0};
    Orlop__Placing p = ORLOP__PLACING__INIT;
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = parse_strategy_option(strategy, &p);
    if (!r) r = parse_percent_option("cpu", cpu, &p.cpu_percent);
    if (!r) r = parse_percent_option("memory", memory, &p.memory_percent);
    bool json = false;
    if (!r) r = args_format(&usage, format, &json);
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    if (!r) r = client_open(cli, &c);
    if (!r && (strategy || cpu || memory)) r = set_placement_policy(c, &p, &a);
    if (!r) r = show_placement_policy(c, json, &a);
    return r;
}

void node_placement_print_limits(const Orlop__Placing *p) {
    if (p && (p->cpu_percent != 100 || p->memory_percent != 100))
        fprintf(stderr,
                "reservations may add up to %u%% of a node's CPU and %u%% of its memory: 'orlop "
                "node placement'\n",
                p->cpu_percent, p->memory_percent);
}
