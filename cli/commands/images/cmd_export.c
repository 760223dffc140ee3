// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/atomic_file.h"
#include "cli/core/project.h"
#include "cli/output/console.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .line = "export [OPTIONS] SERVICE|CONTAINER",
    .summary = "Export a container's file system, excluding volumes, as a tar archive for\n"
               "'orlop image import'.",
    .min = 1,
    .max = 1,
};

static int export(struct cli *cli, const char *name, uint32_t index, int out) {
    auto_free char *app = NULL;
    struct client *c = NULL;
    int code = project_app(cli, true, &app);
    if (!code) code = client_open(cli, &c);
    if (code) return code;
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    if (app) q.app = app;
    q.service = name;
    q.slot = index;
    q.path = "/";
    q.one_mount = true;
    const struct console console = {.no_stdin = true, .keeps_signals = true, .out = out};
    enum console_end end = console_run(c, &console, ORLOP__METHOD__COPY, &q.base, &code);
    client_close(c);
    return end == CONSOLE_DETACHED ? EXIT_INTERRUPTED : code;
}

static int export_to(struct cli *cli, const char *name, uint32_t index, const char *path) {
    struct atomic_file f;
    struct err err = {0};
    if (atomic_file_open_in_place(&f, path, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    int code = export(cli, name, index, f.fd);
    int r = atomic_file_end(&f, code ? -ECANCELED : 0, &err);
    return r < 0 && !code ? cli_fail(EXIT_FAILED, "%s", err.text) : code;
}

int cmd_export(struct cli *cli, int argc, char **argv) {
    const char *file = NULL;
    uint32_t index = 0;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'o', "output", "FILE", OPT_TEXT, &file, "write to this file instead of stdout"},
        {0, "index", "N", OPT_NUMBER, &index, "replica number, from 1"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (file)
        r = export_to(cli, args.operands[0], index, file);
    else if (isatty(STDOUT_FILENO))
        r = args_error(&usage, "cannot write a tar archive to a terminal; use '-o FILE'");
    else
        r = export(cli, args.operands[0], index, STDOUT_FILENO);
    return r;
}
