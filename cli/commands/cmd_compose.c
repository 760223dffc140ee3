// SPDX-License-Identifier: Apache-2.0
/* orlop compose: runs a command in Docker Compose compatibility mode (mode.h). */
#include <stdio.h>

#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "help.h"

static int help(FILE *out, enum exit_code code) {
    fprintf(out, "usage: orlop compose [OPTIONS] COMMAND ...\n\n%s\n", help_compose);
    return (int) code;
}

int cmd_compose(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    if (cli->reader) {
        cli->reader->group(cli->reader->ctx, cli_commands);
        return 0;
    }
    cli->called = CALLED_COMPOSE;
    int r = args_parse_global(cli, argc, argv, &args);
    if (r == ARGS_HELP) return help(stdout, EXIT_OK);
    if (r) return r;
    if (!args.n) {
        r = help(stdout, EXIT_OK);
    } else {
        const struct cli_command *v = cli_commands;
        while (v->name && !str_eq(v->name, args.operands[0])) v++;
        cli->unknown_option = !v->name;
        const char *why = mode_why_command_unsupported(args.operands[0]);
        r = v->name ? v->run(cli, args.n, str_argv(args.operands))
                    : cli_fail(EXIT_USAGE, "unknown command '%s'%s%s", args.operands[0],
                               why ? ": " : "", why ? why : "");
    }
    return r;
}
