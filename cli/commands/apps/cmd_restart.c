// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/up/file_changed.h"
#include "cli/operations/up/lifecycle.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "restart [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Restart containers (default: the whole app) and wait until they are healthy.\n"
               "Their files are kept.",
    .max = -1,
};

int cmd_restart(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_RESTART, .wait = LIFECYCLE_HEALTHY};
    bool wait = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'t', "timeout", "TIME", OPT_TEXT, &l.timeout,
         "time before a container is killed (default: its stop_grace_period)"},
        {0, "time", NULL, OPT_TEXT, &l.timeout, NULL},
        {0, "no-deps", NULL, OPT_FLAG, &l.no_deps, "do not restart dependent services"},
        {0, "wait", NULL, OPT_FLAG, &wait, "fail if a container exits with an error; overrides -d"},
        {'s', "signal", NULL, OPT_REFUSED, NULL, "set stop_signal in the Compose file"},
        {'d', "detach", NULL, OPT_FLAG, &l.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &l.wait_timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (wait) l.wait = LIFECYCLE_SUCCEEDED;
    l.detach &= !wait;
    r = lifecycle_run(cli, &usage, &l, &args);
    if (!r && !cli->dry_run) file_changed_warn(cli, &args);
    return r;
}
