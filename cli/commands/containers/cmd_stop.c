// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/up/lifecycle.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "stop [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Stop containers (default: the whole app). They keep their files, and stay\n"
               "stopped until 'start', 'restart' or an 'up' that includes them.",
    .max = -1,
};

int cmd_stop(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_STOP};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'t', "timeout", "TIME", OPT_TEXT, &l.timeout,
         "time before a container is killed (default: its stop_grace_period)"},
        {0, "time", NULL, OPT_TEXT, &l.timeout, NULL},
        {'s', "signal", NULL, OPT_REFUSED, NULL, "set stop_signal in the Compose file"},
        {'d', "detach", NULL, OPT_FLAG, &l.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &l.wait_timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    return lifecycle_run(cli, &usage, &l, &args);
}
