// SPDX-License-Identifier: Apache-2.0
#include "man.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/core/args.h"
#include "cli/output/markdown.h"
#include "help.h"
#include "proto/base/mem.h"

struct man {
    struct cli *cli;
    struct cli_reader reader;
    const char *dir;
    char name[64]; /* of the page: "orlop-volume-create" */
    const char *about;
    int failed;
};

/* --- text ------------------------------------------------------------------------------------- */

/* Escapes hyphens, backslashes and leading control characters for roff. */
static void put_escaped(FILE *f, const char *text) {
    for (const char *p = text; *p; p++) {
        if ((p == text || p[-1] == '\n') && (*p == '.' || *p == '\'')) fputs("\\&", f);
        if (*p == '-' || *p == '\\')
            fputs(*p == '-' ? "\\-" : "\\e", f);
        else
            fputc(*p, f);
    }
}

static void section(FILE *f, const char *name) {
    fprintf(f, ".SH %s\n", name);
}

static FILE *open_page(struct man *m) {
    auto_free char *path = need(mem_printf("%s/%s.1", m->dir, m->name));
    FILE *f = fopen(path, "we");
    if (!f) {
        m->failed = cli_fail(EXIT_FAILED, "%s: %s", path, err_text(-errno));
        return NULL;
    }
    char title[sizeof m->name];
    for (size_t i = 0; i < sizeof title; i++) title[i] = (char) toupper((unsigned char) m->name[i]);
    fprintf(f, ".TH %s 1 \"\" \"Orlop " ORLOP_VERSION "\" \"User Commands\"\n", title);
    fputs(".nh\n.ad l\n", f); /* do not hyphenate option and variable names */
    section(f, "NAME");
    put_escaped(f, m->name);
    fputs(" \\- ", f);
    put_escaped(f, m->about);
    fputc('\n', f);
    return f;
}

static void close_page(struct man *m, FILE *f) {
    section(f, "SEE ALSO");
    fputs(str_eq(m->name, "orlop")
              ? ".BR docker\\-compose (1)\n"
              : ".BR orlop (1)\nhas the exit codes and the environment variables.\n",
          f);
    bool wrong = ferror(f);
    if (fclose(f) != 0 || wrong) m->failed = cli_fail(EXIT_FAILED, "cannot write %s.1", m->name);
}

static void put_option(FILE *f, const struct opt *o) {
    fputs(".TP\n.B ", f);
    if (o->letter) fprintf(f, "\\-%c", o->letter);
    if (o->letter && o->name) fputs(", ", f);
    if (o->name) fputs("\\-\\-", f);
    if (o->name) put_escaped(f, o->name);
    if (o->value) fputs(" \\fI", f);
    if (o->value) put_escaped(f, o->value);
    fputs(o->value ? "\\fR\n" : "\n", f);
    put_escaped(f, o->help);
    fputc('\n', f);
}

static void put_options(FILE *f, const struct opt *opts, int n) {
    section(f, "OPTIONS");
    for (int i = 0; i < n; i++)
        if (args_is_shown(&opts[i])) put_option(f, &opts[i]);
}

static void put_text_section(FILE *f, const char *name, const char *text) {
    section(f, name);
    put_escaped(f, text);
    fputc('\n', f);
}

static void put_examples(FILE *f, const char *examples) {
    if (!examples) return;
    section(f, "EXAMPLES");
    fputs(".nf\n", f);
    put_escaped(f, examples);
    fputs("\n.fi\n", f);
}

static void put_markdown_block(void *f, const struct markdown_part *part) {
    if (part->kind == MARKDOWN_TITLE || part->kind == MARKDOWN_HEAD) return;
    fputs(part->kind == MARKDOWN_HEADING ? ".SS " : *part->lead ? ".TP\n" : ".PP\n", f);
    put_escaped(f, part->lead);
    if (*part->lead) fputc('\n', f);
    put_escaped(f, part->text);
    fputc('\n', f);
}

/* A page of the manual, as a section. */
static void put_help_topic_section(FILE *f, const char *name, const char *topic) {
    section(f, name);
    markdown_read(need(help_topic(topic))->markdown, put_markdown_block, f);
}

/* --- pages ------------------------------------------------------------------------------------ */

static void write_command_page(void *ctx, const struct usage *u, const struct opt *opts, int n) {
    struct man *m = ctx;
    FILE *f = open_page(m);
    if (!f) return;
    section(f, "SYNOPSIS");
    fputs(".B orlop\n", f);
    put_escaped(f, u->line);
    fputc('\n', f);
    put_text_section(f, "DESCRIPTION", u->summary ? u->summary : m->about);
    put_options(f, opts, n);
    put_examples(f, u->examples);
    close_page(m, f);
}

static void write_pages(struct man *m, const struct cli_command *verbs) {
    struct man one = *m;
    for (const struct cli_command *v = verbs; v->name; v++) {
        char name[32];
        snprintf(name, sizeof name, "%s", v->name);
        char *argv[] = {name, NULL};
        snprintf(one.name, sizeof one.name, "%.31s-%s", m->name, v->name);
        one.about = v->summary;
        one.reader.ctx = &one;
        m->cli->reader = &one.reader;
        (void) v->run(m->cli, 1, argv); /* with a reader set, it only describes its options */
        if (one.failed) m->failed = one.failed;
    }
}

static void put_commands_section(struct man *m, FILE *f, const struct cli_command *verbs) {
    section(f, "COMMANDS");
    for (const struct cli_command *v = verbs; v->name; v++) {
        if (verbs == cli_commands && help_heading(v)) fprintf(f, ".SS %s\n", help_heading(v));
        fputs(".TP\n.BR ", f);
        put_escaped(f, m->name);
        fputs("\\-", f);
        put_escaped(f, v->name);
        fputs(" (1)\n", f);
        put_escaped(f, v->summary);
        fputc('\n', f);
    }
}

/* `orlop compose` repeats the top-level commands, so they get no second page. */
static void write_group_pages(void *ctx, const struct cli_command *verbs) {
    struct man *m = ctx;
    FILE *f = open_page(m);
    if (!f) return;
    section(f, "SYNOPSIS");
    for (const char *p = m->name; *p; p++) fputc(*p == '-' ? ' ' : *p, f);
    fputs(" COMMAND [OPTIONS]\n", f);
    if (verbs == cli_commands)
        put_text_section(f, "DESCRIPTION", help_compose);
    else
        put_commands_section(m, f, verbs);
    close_page(m, f);
    if (verbs != cli_commands) write_pages(m, verbs);
}

/* The main page: global options and the list of commands. */
static void write_main_page(void *ctx, const struct usage *u, const struct opt *opts, int n) {
    struct man *m = ctx;
    FILE *f = open_page(m);
    if (!f) return;
    section(f, "SYNOPSIS");
    fputs(".B orlop\n", f);
    put_escaped(f, u->line);
    fputc('\n', f);
    put_text_section(f, "DESCRIPTION", help_about);
    fputs(".PP\n.B orlop help\nlists the pages of its manual.\n", f);
    put_commands_section(m, f, cli_commands);
    put_options(f, opts, n);
    put_help_topic_section(f, "EXIT STATUS", "exit-codes");
    put_help_topic_section(f, "ENVIRONMENT", "environment");
    put_examples(f, help_examples);
    close_page(m, f);
}

int man_write(struct cli *cli, const char *dir) {
    struct man m = {.cli = cli,
                    .dir = dir,
                    .name = "orlop",
                    .about = "deploy the services of Compose files on a machine or a cluster"};
    struct args none;
    char name[] = "orlop", *argv[] = {name, NULL};
    if (mkdir(dir, 0755) < 0 && errno != EEXIST)
        return cli_fail(EXIT_FAILED, "%s: %s", dir, err_text(-errno));
    m.reader = (struct cli_reader){write_main_page, write_group_pages, &m};
    cli->reader = &m.reader;
    (void) args_parse_global(cli, 1, argv, &none);
    m.reader.verb = write_command_page;
    write_pages(&m, cli_commands);
    cli->reader = NULL;
    return m.failed;
}
