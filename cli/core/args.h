// SPDX-License-Identifier: Apache-2.0
/* Table-driven option parser and help generator. Accepts "-f x", "-fx", "--file x", "--file=x" and bundles ("-it");
 * "--" ends the options. Options may follow operands unless usage.stop_at_operand is set. */
#ifndef ORLOP_CLI_CORE_ARGS_H
#define ORLOP_CLI_CORE_ARGS_H

#include <stdio.h>

#include "cli.h"

enum opt_kind {
    OPT_FLAG = 1, /* bool: true */
    OPT_CLEAR,    /* bool: false */
    OPT_TEXT,     /* const char * */
    OPT_LIST,     /* struct strv, may be given again */
    OPT_NUMBER,   /* uint32_t */
    OPT_SECONDS,  /* uint32_t; a number of seconds, or a duration with units */
    OPT_REFUSED,  /* unsupported Docker option; HELP gives the alternative */
};

struct opt {
    char letter;       /* 0 = none */
    const char *name;  /* without "--"; NULL = none */
    const char *value; /* placeholder in the help; NULL for flags */
    enum opt_kind kind;
    void *to;
    const char *help; /* NULL: accepted, not shown */
};

/* -p alone, for a command that reads no Compose file. */
#define APP_OPTION(cli)                                                                            \
    { 'p', "project-name", "NAME", OPT_TEXT, &(cli)->project.name, "list only this app" }

struct usage {
    const char *line; /* "up [OPTIONS] [SERVICE...]" */
    const char *summary;
    const char *examples; /* one command per line; NULL: none */
    int min, max;         /* operands; max -1: any number */
    bool stop_at_operand;
    bool may_harm;            /* has --allow */
    bool dry_run;             /* supports --dry-run, or is read-only */
    const struct opt *others; /* rejected or ignored Docker options; may be NULL */
};

struct args {
    const char **operands; /* NULL at the end */
    int n;
};

void args_fini(struct args *a);
#define auto_args __attribute__((cleanup(args_fini)))

enum { ARGS_HELP = -1 }; /* help was printed; the command should exit with 0 */

/* Parse ARGV[1..]. OPTS ends with a kind of 0; PROJECT adds -f -p --profile --env-file
 * --project-directory, --run-dir and --state-dir are always there. 0; ARGS_HELP; EXIT_USAGE with
 * the reason and the usage line printed. */
must_use int args_parse(struct cli *cli, const struct usage *u, const struct opt *opts,
                        bool project, int argc, char **argv, struct args *ret);
static inline bool args_takes_value(const struct opt *o) {
    return o->kind != OPT_FLAG && o->kind != OPT_CLEAR && o->kind != OPT_REFUSED;
}
/* Whether O appears in help, man pages and completions. */
static inline bool args_is_shown(const struct opt *o) {
    return o->help && o->kind != OPT_REFUSED;
}
/* Print one help section with its heading. EXAMPLES may be NULL. */
void args_print_options(FILE *out, const struct opt *opts, int n);
void args_print_examples(FILE *out, const char *examples);
/* Parses the options before the command name. */
must_use int args_parse_global(struct cli *cli, int argc, char **argv, struct args *ret);
/* Prints what is wrong and the usage line. Returns EXIT_USAGE. */
int args_error(const struct usage *u, const char *fmt, ...) printf_like(2, 3);
/* Converts a result of args_parse to an exit code. */
static inline int args_exit(int r) {
    return r == ARGS_HELP ? EXIT_OK : r;
}
/* --format table|json. 0 or EXIT_USAGE. */
must_use int args_format(const struct usage *u, const char *format, bool *ret_json);

#endif
