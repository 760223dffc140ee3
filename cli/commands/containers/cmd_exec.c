// SPDX-License-Identifier: Apache-2.0
/* orlop exec: connects the local console to an EXEC stream. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/console.h"
#include "cli/output/term.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "exec [OPTIONS] SERVICE|CONTAINER COMMAND [ARG...]",
    .summary = "Run a command in a running container. Exits with the command's code.",
    .examples = "orlop exec -it web sh\n"
                "orlop exec -T db pg_dump -U postgres >dump.sql",
    .min = 2,
    .max = -1,
    .stop_at_operand = true,
};

struct exec {
    bool no_tty, want_tty, interactive, tty, detach, privileged;
    uint32_t index;
    const char *user, *cwd;
    struct strv env;
};

/* A terminal's program wants to know what kind; Docker says xterm. */
static void add_term(struct exec *x) {
    if (!x->tty) return;
    for (size_t i = 0; i < x->env.n; i++)
        if (str_starts(x->env.v[i], "TERM=")) return;
    ensure(strv_add(&x->env, "TERM=xterm") == 0);
}

/* "-e NAME" takes the value from here. */
static int complete_env(struct exec *x) {
    for (size_t i = 0; i < x->env.n; i++) {
        const char *entry = x->env.v[i];
        if (entry[0] == '=' || !entry[0])
            return args_error(&usage, "-e: '%s' is not NAME=VALUE", entry);
        if (strchr(entry, '=')) continue;
        const char *value = getenv(entry);
        x->env.v[i] = need(mem_printf("%s=%s", entry, value ? value : ""));
        mem_free(str_writable(entry));
    }
    return 0;
}

static int connect_and_run(struct cli *cli, struct exec *x, const struct args *args) {
    auto_free char *app = NULL;
    struct client *c = NULL;
    int r = project_app(cli, true, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    Orlop__ExecRequest q = ORLOP__EXEC_REQUEST__INIT;
    if (app) q.app = app;
    q.service = args->operands[0];
    q.slot = x->index;
    q.argv = args->operands + 1;
    q.n_argv = (size_t) args->n - 1;
    q.env = x->env.v;
    q.n_env = x->env.n;
    if (x->user) q.user = x->user;
    if (x->cwd) q.cwd = x->cwd;
    q.tty = x->tty;
    q.detach = x->detach;
    q.privileged = x->privileged;
    q.stdin_open = x->interactive;
    if (x->tty) term_size(STDIN_FILENO, &q.rows, &q.cols);
    const struct console console = {.tty = x->tty, .no_stdin = x->detach || !x->interactive};
    enum console_end end = console_run(c, &console, ORLOP__METHOD__EXEC, &q.base, &r);
    if (end == CONSOLE_CLOSED && !x->detach)
        r = cli_fail(EXIT_FAILED, "the connection closed without the command's exit code");
    cli->code_is_the_commands = end == CONSOLE_EXITED;
    client_close(c);
    return r;
}

int cmd_exec(struct cli *cli, int argc, char **argv) {
    struct exec x = {.interactive = true};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'T', "no-tty", NULL, OPT_FLAG, &x.no_tty, "do not allocate a terminal"},
        {'t', "tty", NULL, OPT_FLAG, &x.want_tty,
         "allocate a terminal (default when run from one)"},
        {'i', "interactive", NULL, OPT_FLAG, &x.interactive,
         "forward stdin (default); =false disables it"},
        {'u', "user", "USER[:GROUP]", OPT_TEXT, &x.user, "user to run as"},
        {'w', "workdir", "DIR", OPT_TEXT, &x.cwd, "working directory"},
        {'e', "env", "NAME[=VALUE]", OPT_LIST, &x.env, "set an environment variable (repeatable)"},
        {0, "index", "N", OPT_NUMBER, &x.index,
         "replica number, from 1 (default: the first running)"},
        {0, "no-TTY", NULL, OPT_FLAG, &x.no_tty, NULL},
        {'d', "detach", NULL, OPT_FLAG, &x.detach, "run in the background and discard the output"},
        {0, "privileged", NULL, OPT_FLAG, &x.privileged, "grant all capabilities"},
        {0, "detach-keys", NULL, OPT_REFUSED, NULL, "all keys are sent to the command"},
        {0, "dry-run", NULL, OPT_REFUSED, NULL, "'orlop ps' shows whether the container runs"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = console_choose_tty(x.want_tty, x.no_tty || x.detach, &x.tty);
    if (!r) r = complete_env(&x);
    add_term(&x);
    if (!r) r = connect_and_run(cli, &x, &args);
    strv_fini(&x.env);
    return r;
}
