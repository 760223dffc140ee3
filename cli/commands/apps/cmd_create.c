// SPDX-License-Identifier: Apache-2.0
/* orlop create: `up --no-start`, with the options that make sense there. */
#include "cli/core/args.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const struct usage usage = {
    .line = "create [OPTIONS] [SERVICE...]",
    .may_harm = true,
    .summary = "Create an app's containers without starting them, like 'orlop up --no-start'.",
    .max = -1,
    .dry_run = true,
};

struct create {
    bool build, no_build, quiet, force_recreate, no_recreate, orphans, yes;
    const char *pull;
    struct strv scale;
};

static void add_arg(char **argv, int *n, const char *option) {
    argv[(*n)++] = str_writable(option);
}

/* CLI already holds the project and connection options. */
static int run_up_no_start(struct cli *cli, const struct create *x, const struct args *args) {
    const struct {
        bool wanted;
        const char *option;
    } flags[] = {
        {true, "--no-start"},
        {x->build, "--build"},
        {x->no_build, "--no-build"},
        {x->quiet, "--quiet-pull"},
        {x->force_recreate, "--force-recreate"},
        {x->no_recreate, "--no-recreate"},
        {x->orphans, "--remove-orphans"},
    };
    size_t most = array_len(flags) + 2 * x->scale.n + (size_t) args->n + 5;
    auto_free char **argv = need(mem_array(most, sizeof *argv));
    int n = 0;
    add_arg(argv, &n, "create");
    for (size_t i = 0; i < array_len(flags); i++)
        if (flags[i].wanted) add_arg(argv, &n, flags[i].option);
    if (x->pull) add_arg(argv, &n, "--pull");
    if (x->pull) add_arg(argv, &n, x->pull);
    for (size_t i = 0; i < x->scale.n; i++) {
        add_arg(argv, &n, "--scale");
        add_arg(argv, &n, x->scale.v[i]);
    }
    add_arg(argv, &n, "--");
    for (int i = 0; i < args->n; i++) add_arg(argv, &n, args->operands[i]);
    return cmd_up(cli, n, argv);
}

int cmd_create(struct cli *cli, int argc, char **argv) {
    struct create x = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "build", NULL, OPT_FLAG, &x.build, "rebuild images even if they exist"},
        {0, "no-build", NULL, OPT_FLAG, &x.no_build,
         "do not build images, even if they are missing"},
        {0, "pull", "POLICY", OPT_TEXT, &x.pull, "always, missing or never"},
        {0, "quiet-pull", NULL, OPT_FLAG, &x.quiet, "do not show pull progress"},
        {0, "force-recreate", NULL, OPT_FLAG, &x.force_recreate,
         "recreate containers even if unchanged"},
        {0, "no-recreate", NULL, OPT_FLAG, &x.no_recreate, "do not recreate existing containers"},
        {0, "remove-orphans", NULL, OPT_FLAG, &x.orphans, "as with 'orlop up'"},
        {0, "scale", "SERVICE=NUM", OPT_LIST, &x.scale, "set a service's replica count"},
        {'y', "yes", NULL, OPT_FLAG, &x.yes, NULL},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = run_up_no_start(cli, &x, &args);
    strv_fini(&x.scale);
    return r;
}
