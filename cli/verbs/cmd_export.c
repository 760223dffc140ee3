// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "cli/args.h"
#include "cli/link/open.h"
#include "cli/project.h"
#include "cli/screen/console.h"
#include "runtime/base/fd.h"
#include "runtime/base/mem.h"

static const struct usage usage = {
    .line = "export [OPTIONS] SERVICE|CONTAINER",
    .summary = "Write the files of a container, without its volumes, as a tar: 'orlop image "
               "import' takes it.",
    .min = 1,
    .max = 1,
};

static int export(struct cli *cli, char *name, uint32_t index, int out) {
    auto_free char *app = NULL;
    struct client *c = NULL;
    int code = project_app(cli, true, &app);
    if (!code) code = client_open(cli, &c);
    if (code) return code;
    static char root[] = "/";
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    if (app) q.app = app;
    q.service = name;
    q.slot = index;
    q.path = root;
    q.one_mount = true;
    const struct console console = {.no_stdin = true, .keeps_signals = true, .out = out};
    enum console_end end = console_run(c, &console, ORLOP__METHOD__COPY, &q.base, &code);
    client_close(c);
    return end == CONSOLE_LEFT ? EXIT_INTERRUPTED : code;
}

int cmd_export(struct cli *cli, int argc, char **argv) {
    const char *file = NULL;
    uint32_t index = 0;
    struct args args;
    const struct opt opts[] = {
        {'o', "output", "FILE", OPT_TEXT, &file, "to this file, not to the standard output"},
        {0, "index", "NUM", OPT_NUMBER, &index, "of this replica, from 1"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    auto_fd int fd = -1;
    if (file) fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    if (file && fd < 0) r = cli_fail(EXIT_FAILED, "%s: %s", file, err_text(errno));
    if (!file && isatty(STDOUT_FILENO))
        r = args_wrong(&usage, "a tar is nothing for a terminal: '-o FILE'");
    if (!r) r = export(cli, args.operands[0], index, file ? fd : STDOUT_FILENO);
    mem_free(args.operands);
    return r;
}
