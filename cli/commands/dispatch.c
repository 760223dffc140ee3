// SPDX-License-Identifier: Apache-2.0
#include "dispatch.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "help.h"
#include "proto/base/mem.h"
#include "proto/base/nearest.h"

/* Docker commands that Orlop lacks, and their replacements. */
static const struct {
    const char *command, *instead;
} elsewhere[] = {
    {"history", "use 'orlop image history'"}, {"load", "use 'orlop image load'"},
    {"rmi", "use 'orlop image rm'"},          {"rollback", "use 'orlop app rollback'"},
    {"save", "use 'orlop image save'"},       {"tag", "use 'orlop image tag'"},
};

enum { COMMANDS_MAX = 128 };

static int fail_unknown_command(const char *name) {
    for (size_t i = 0; i < array_len(elsewhere); i++)
        if (str_eq(elsewhere[i].command, name))
            return cli_fail(EXIT_USAGE, "unknown command '%s'; %s", name, elsewhere[i].instead);
    const char *names[COMMANDS_MAX];
    size_t n = 0;
    for (const struct cli_command *v = cli_commands; v->name && n < COMMANDS_MAX; v++)
        names[n++] = v->name;
    const char *near = nearest_name(name, names, n);
    if (near) return cli_fail(EXIT_USAGE, "unknown command '%s'; did you mean '%s'?", name, near);
    return cli_fail(EXIT_USAGE, "unknown command '%s'; see 'orlop --help'", name);
}

static int run_command(struct cli *cli, const struct args *a) {
    if (a->n == 0) {
        help_print(cli, stderr);
        return EXIT_USAGE;
    }
    for (const struct cli_command *v = cli_commands; v->name; v++)
        if (str_eq(v->name, a->operands[0])) return v->run(cli, a->n, str_argv(a->operands));
    return fail_unknown_command(a->operands[0]);
}

static bool is_docker_compose(const char *called) {
    const char *slash = strrchr(called, '/');
    return str_eq(slash ? slash + 1 : called, "docker-compose");
}

/* A failed write to stdout fails the command. EPIPE, as with `| head`, needs no message. */
static int flush_stdout_and_check_errors(int r) {
    bool wrong = ferror(stdout);
    errno = 0;
    wrong |= fflush(stdout) != 0;
    if (!wrong || r != EXIT_OK) return r;
    if (errno == EPIPE) return EXIT_FAILED;
    return cli_fail(EXIT_FAILED, "cannot write to the output: %s",
                    errno ? err_text(errno) : "incomplete write");
}

int cli_dispatch(int argc, char **argv, const struct simulator *simulator) {
    struct cli cli = {.argv = argv, .simulator = simulator, .held = need(compose_frozen_new())};
    auto_args struct args args = {0};
    (void) signal(SIGPIPE, SIG_IGN); /* writes fail with EPIPE instead */
    /* An inherited SIG_IGN would discard the exit statuses of children. */
    (void) signal(SIGCHLD, SIG_DFL);
    int r = 0;
    if (is_docker_compose(argv[0]))
        r = cmd_compose(&cli, argc, argv);
    else if ((r = args_parse_global(&cli, argc, argv, &args)) == ARGS_HELP)
        help_print(&cli, stdout);
    else if (r == 0)
        r = run_command(&cli, &args);
    compose_frozen_free(cli.held);
    strv_fini(&cli.project.files);
    strv_fini(&cli.project.env_files);
    strv_fini(&cli.project.profiles);
    strv_fini(&cli.allow);
    return mode_translate_exit_code(&cli, flush_stdout_and_check_errors(args_exit(r)));
}
