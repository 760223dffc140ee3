// SPDX-License-Identifier: Apache-2.0
#include "help.h"

#include "cli/core/args.h"
#include "cli/output/markdown.h"
#include "proto/base/mem.h"

enum { WIDTH = 100, CODE_COLUMN = 7 };

const char help_about[] =
    "Orlop runs the services of a Compose file on one machine or on a cluster, without Docker.";

const char help_examples[] =
    "orlop dev --detach        # start Orlop here, if no service runs it\n"
    "orlop up                  # deploy ./compose.yaml, and wait until it is ready\n"
    "orlop logs -f web         # follow what a service prints\n"
    "orlop why web             # why does it not run?\n"
    "orlop down                # remove the app";

const char help_compose[] =
    "Behave like 'docker compose', with its arguments, output and exit codes, for use\n"
    "in scripts. A link to orlop named 'docker-compose' does the same. See\n"
    "'orlop --help' for commands and options, and 'orlop help scripts' for the\n"
    "differences.";

/* Pages that were merged or renamed. A topic name of any release must keep working. */
static const struct {
    const char *former, *current;
} topic_aliases[] = {
    {"backups", "backup"},
    {"criu", "snapshot-memory"},
    {"http", "api"},
    {"metric-names", "metrics"},
    {"micro-vms", "microvms"},
    {"moving", "migration"},
    {"snapshot-copies", "snapshots"},
    {"state-backups", "backup"},
};

const struct help_topic *help_topic(const char *name) {
    for (size_t i = 0; i < array_len(topic_aliases); i++)
        if (str_eq(topic_aliases[i].former, name)) name = topic_aliases[i].current;
    for (const struct help_topic *t = help_topics; t->name; t++)
        if (str_eq(t->name, name)) return t;
    return NULL;
}

static void print_options(void *out, const struct usage *, const struct opt *opts, int n) {
    args_print_options(out, opts, n);
}

static void print_exit_code_row(void *out, const struct markdown_part *part) {
    char lead[CODE_COLUMN];
    snprintf(lead, sizeof lead, "  %.3s", part->lead);
    if (part->kind == MARKDOWN_ROW) markdown_wrap(out, lead, CODE_COLUMN, part->text, WIDTH);
}

void help_print(struct cli *cli, FILE *out) {
    struct args none;
    char *argv[] = {(char[]){"orlop"}, NULL};
    fprintf(out, "usage: orlop [OPTIONS] COMMAND ...\n\n%s\n", help_about);
    for (const struct cli_command *v = cli_commands; v->name; v++) {
        if (help_heading(v)) fprintf(out, "\n%s:\n", help_heading(v));
        fprintf(out, "  %-10s %s\n", v->name, v->summary);
    }
    cli->reader = &(struct cli_reader){.verb = print_options, .ctx = out};
    (void) args_parse_global(cli, 1, argv, &none);
    cli->reader = NULL;
    args_print_examples(out, help_examples);
    fputs("\nexit codes ('orlop help exit-codes' has the exceptions):\n", out);
    markdown_read(need(help_topic("exit-codes"))->markdown, print_exit_code_row, out);
    fputs("\n'orlop COMMAND --help' explains a command. 'orlop help' lists the manual pages.\n",
          out);
}
