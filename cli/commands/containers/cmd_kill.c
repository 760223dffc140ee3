// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/up/lifecycle.h"
#include "proto/platform/os_names.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "kill [OPTIONS] [SERVICE|CONTAINER...]",
    .summary = "Send a signal to running containers (default: the whole app). A container killed\n"
               "with SIGKILL stays stopped regardless of its restart policy.",
    .max = -1,
};

int cmd_kill(struct cli *cli, int argc, char **argv) {
    struct life l = {.verb = ORLOP__LIFE_VERB__LIFE_KILL, .nothing = "no container to kill"};
    const char *signal = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'s', "signal", "SIGNAL", OPT_TEXT, &signal, "name or number (default: SIGKILL)"},
        {0, "remove-orphans", NULL, OPT_FLAG, &(bool){0}, NULL}, /* `up` has removed them */
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (signal) {
        struct err err;
        l.signal = os_signal(signal, &err);
        if (l.signal < 0) r = args_error(&usage, "%s", err.text);
    }
    if (!r) r = lifecycle_run(cli, &usage, &l, &args);
    return r;
}
