// SPDX-License-Identifier: Apache-2.0
#include "cli.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/mem.h"

static void (*error_observer)(const char *text);

void cli_observe_errors(void (*observer)(const char *text)) {
    error_observer = observer;
}

void cli_note_error(const char *text) {
    if (error_observer) error_observer(text);
}

int cli_fail(enum exit_code code, const char *fmt, ...) {
    va_list ap;
    char *text = NULL;
    va_start(ap, fmt);
    ensure(vasprintf(&text, fmt, ap) >= 0);
    va_end(ap);
    str_make_printable(text, "\n\t");
    fflush(stdout);
    fprintf(stderr, "orlop: %s\n", text);
    cli_note_error(text);
    mem_free(text);
    return (int) code;
}

enum exit_code cli_exit_of(int code) {
    switch (code < 0 ? -code : code) {
    case 0:
        return EXIT_OK;
    case ENOENT:
    case ESRCH: /* the tenant that one acts for */
        return EXIT_NOT_FOUND;
    case EPERM:
    case EACCES:
    case EKEYREVOKED:
    case EKEYEXPIRED:
        return EXIT_NOT_PERMITTED;
    case ENOTCONN:
    case ECONNRESET:
    case ECONNREFUSED:
        return EXIT_NOT_RUNNING;
    default:
        return EXIT_FAILED;
    }
}

int cli_paths(struct cli *cli) {
    struct err err = {0};
    if (paths_init(&cli->paths, cli->state_dir, cli->run_dir, &err) == 0) return 0;
    return cli_fail(EXIT_USAGE, "%s", err.text);
}

static void print_verbs(FILE *out, const struct cli_command *verbs) {
    for (const struct cli_command *v = verbs; v->name; v++)
        fprintf(out, "  %-10s %s\n", v->name, v->summary);
}

int cli_group(struct cli *cli, int argc, char **argv, const struct cli_command *verbs) {
    const char *verb = argc > 1 ? argv[1] : NULL;
    if (cli->reader) {
        cli->reader->group(cli->reader->ctx, verbs);
        return 0;
    }
    bool help = verb && (str_eq(verb, "--help") || str_eq(verb, "-h"));
    for (const struct cli_command *v = verbs; verb && v->name; v++)
        if (str_eq(v->name, verb)) return v->run(cli, argc - 1, argv + 1);
    FILE *out = help ? stdout : stderr;
    if (verb && !help) fprintf(out, "orlop: unknown command '%s %s'\n", argv[0], verb);
    fprintf(out, "usage: orlop %s COMMAND [OPTIONS]\n\ncommands:\n", argv[0]);
    print_verbs(out, verbs);
    fprintf(out, "\nRun 'orlop %s COMMAND --help' for more information.\n", argv[0]);
    return help ? EXIT_OK : EXIT_USAGE;
}
