// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/up/lifecycle.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "unpause [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Resume paused containers (default: the whole app).",
    .max = -1,
};

int cmd_unpause(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_UNPAUSE};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    return lifecycle_run(cli, &usage, &l, &args);
}
