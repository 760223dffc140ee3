// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/up/lifecycle.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "start [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Start stopped or exited containers and their dependencies. Their files are kept.",
    .max = -1,
};

int cmd_start(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_START};
    bool wait = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "wait", NULL, OPT_FLAG, &wait, "wait until the containers are healthy"},
        {'a', "attach", NULL, OPT_REFUSED, NULL, "'orlop logs -f' shows what they print"},
        {'i', "interactive", NULL, OPT_REFUSED, NULL, "'orlop exec' starts a shell in them"},
        {'d', "detach", NULL, OPT_FLAG, &l.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &l.wait_timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (wait) l.wait = LIFECYCLE_SUCCEEDED;
    return lifecycle_run(cli, &usage, &l, &args);
}
