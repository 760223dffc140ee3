// SPDX-License-Identifier: Apache-2.0
#include <string.h>
#include <unistd.h>

#include "cli/core/args.h"
#include "cli/output/markdown.h"
#include "cli/output/term.h"
#include "help.h"
#include "proto/base/nearest.h"

enum { WIDTH_LEAST = 50, WIDTH_MOST = 100, NAMES_MAX = 256 };

static const struct usage usage = {
    .line = "help [TOPIC|COMMAND...]",
    .summary = "Show a manual page or a command's help. Without an argument, list the pages.",
    .examples = "orlop help cluster | less\n"
                "orlop help node drain",
    .max = 2,
    .dry_run = true,
};

static size_t width(void) {
    uint32_t rows, columns;
    term_size(STDOUT_FILENO, &rows, &columns);
    return !columns || columns > WIDTH_MOST ? WIDTH_MOST
           : columns < WIDTH_LEAST          ? WIDTH_LEAST
                                            : columns;
}

static int list_topics(void) {
    puts("usage: orlop help TOPIC\n\nStart with 'install' and 'apps'.");
    for (const struct help_topic *t = help_topics; t->name; t++) {
        const char *title = t->markdown + strspn(t->markdown, "# ");
        if (t == help_topics || !str_eq(t->section, t[-1].section))
            printf("\n%s:\n", t->section);
        else if (t->reference && !t[-1].reference)
            printf("\n%s (reference):\n", t->section);
        printf("  %-19s %.*s\n", t->name, (int) strcspn(title, "\n"), title);
    }
    puts("\n'orlop --help' lists the commands.");
    return EXIT_OK;
}

static const struct cli_command *find_command(const char *name) {
    for (const struct cli_command *v = cli_commands; v->name; v++)
        if (str_eq(v->name, name)) return v;
    return NULL;
}

static int fail_unknown_topic(const char *name) {
    const char *names[NAMES_MAX];
    size_t n = 0;
    for (const struct help_topic *t = help_topics; t->name && n < NAMES_MAX; t++)
        names[n++] = t->name;
    for (const struct cli_command *v = cli_commands; v->name && n < NAMES_MAX; v++)
        names[n++] = v->name;
    const char *near = nearest_name(name, names, n);
    if (near) return cli_fail(EXIT_USAGE, "no help for '%s'; did you mean '%s'?", name, near);
    return cli_fail(EXIT_USAGE, "no help for '%s'; 'orlop help' lists the pages", name);
}

/* --- command help ----------------------------------------------------------------------------- */

static void on_leaf_command(void *, const struct usage *, const struct opt *, int) {
}

static void on_command_group(void *ctx, const struct cli_command *) {
    *(bool *) ctx = true;
}

/* Only a command group is passed the second operand: `exec web --help` would run something. */
static int show_command_help(struct cli *cli, const struct cli_command *v, const struct args *a) {
    bool group = false;
    const char *argv[] = {a->operands[0], NULL, NULL, NULL};
    cli->reader = &(struct cli_reader){on_leaf_command, on_command_group, &group};
    (void) v->run(cli, 1, str_argv(argv)); /* with a reader set, it only describes its options */
    cli->reader = NULL;
    if (a->n > 1 && !group) return args_error(&usage, "unexpected argument '%s'", a->operands[1]);
    argv[1] = a->operands[1];
    argv[a->n] = "--help";
    return v->run(cli, a->n + 1, str_argv(argv));
}

static int show_topic_or_command_help(struct cli *cli, const struct args *a) {
    const char *name = a->operands[0];
    const struct help_topic *t = help_topic(name);
    const struct cli_command *v = find_command(name);
    if (v && (!t || a->n > 1)) return show_command_help(cli, v, a);
    if (!t) return fail_unknown_topic(name);
    if (a->n > 1) return args_error(&usage, "unexpected argument '%s'", a->operands[1]);
    markdown_print(stdout, t->markdown, width());
    if (v) printf("\n'orlop %s --help' explains the command of this name.\n", name);
    return EXIT_OK;
}

int cmd_help(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    return args.n ? show_topic_or_command_help(cli, &args) : list_topics();
}
