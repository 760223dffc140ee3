// SPDX-License-Identifier: Apache-2.0
/* Every verb and option of Docker Compose is known here: done, or refused with a reason. What is refused
 * stands in the manual (reference/scripts.md), as this test writes it with UPDATE=1. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/core/args.h"
#include "cli/core/mode.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { FILE_MAX = 1 << 20, WORDS_MAX = 64 };

static const char begin[] = "<!-- options: written by test_cli_docker -->\n",
                  end[] = "<!-- end of options -->\n";

/* A line of the table: what its reader has to look up. */
struct line {
    char *options[WORDS_MAX];
    size_t n;
    struct buf refused;
    char missing[256];
};

static void take_option(struct line *l, const char *name, const struct opt *opts, int n) {
    const struct opt *o = NULL;
    for (int i = 0; !o && i < n; i++)
        if (opts[i].name && str_eq(opts[i].name, name)) o = &opts[i];
    if (!o)
        snprintf(l->missing, sizeof l->missing, "--%s", name);
    else if (o->kind == OPT_REFUSED)
        buf_printf(&l->refused, "%s`--%s`: %s", l->refused.len ? "; " : "", name, o->help);
}

static void take_verb(void *ctx, const struct usage *, const struct opt *opts, int n) {
    struct line *l = ctx;
    for (size_t i = 0; i < l->n; i++) take_option(l, l->options[i], opts, n);
}

static void take_group(void *, const struct cli_command *) {
    fail_msg("a verb of Docker Compose is a group here");
}

/* What the verb, or the command line before it, makes of LINE's options. */
static void ask(const char *name, struct line *l) {
    struct cli_reader reader = {take_verb, take_group, l};
    struct cli cli = {.reader = &reader, .called = CALLED_COMPOSE};
    char *argv[] = {(char *) (uintptr_t) name, NULL};
    struct args args;
    const struct cli_command *v = cli_commands;
    const char *why = mode_why_command_unsupported(name);
    while (v->name && !str_eq(v->name, name)) v++;
    if (!*name)
        assert_int_equal(args_parse_global(&cli, 1, argv, &args), ARGS_HELP);
    else if (v->name)
        (void) v->run(&cli, 1, argv);
    else if (why)
        buf_printf(&l->refused, "%s", why);
    else
        snprintf(l->missing, sizeof l->missing, "the verb");
}

static void add_line(char *text, struct buf *out) {
    struct line l = {0};
    char *colon = strchr(text, ':'), *save = NULL;
    assert_non_null(colon);
    *colon = 0;
    for (char *w = strtok_r(colon + 1, " ", &save); w && l.n < WORDS_MAX;
         w = strtok_r(NULL, " ", &save))
        l.options[l.n++] = w;
    buf_init(&l.refused, FILE_MAX);
    ask(text, &l);
    if (*l.missing) fail_msg("docker compose %s: %s is not known here", text, l.missing);
    if (l.refused.len)
        buf_printf(out, "| %s%s%s | %s |\n", *text ? "`" : "global options", text, *text ? "`" : "",
                   buf_str(&l.refused));
    buf_fini(&l.refused);
}

static void read_file(const char *path, char **ret) {
    size_t n;
    assert_int_equal(fd_read_file(AT_FDCWD, path, FILE_MAX, ret, &n), 0);
}

static void test_every_option_of_docker_compose_is_known(void **) {
    auto_free char *names = NULL, *page = NULL;
    char *save = NULL;
    struct buf table, whole;
    read_file(NAMES_FILE, &names);
    read_file(PAGE_FILE, &page);
    buf_init(&table, FILE_MAX);
    buf_init(&whole, FILE_MAX);
    buf_puts(&table, "| command | refused, and why |\n|---|---|\n");
    for (char *line = strtok_r(names, "\n", &save); line; line = strtok_r(NULL, "\n", &save))
        if (*line != '#') add_line(line, &table);
    char *from = strstr(page, begin), *to = strstr(page, end);
    assert_true(from && to && from < to);
    from += strlen(begin);
    buf_printf(&whole, "%.*s%s%s", (int) (from - page), page, buf_str(&table), to);
    if (getenv("UPDATE"))
        assert_int_equal(fd_replace_file(AT_FDCWD, PAGE_FILE, buf_str(&whole), whole.len, 0644), 0);
    else if (!str_eq(buf_str(&whole), page))
        fail_msg("the table in scripts.md is old: run this test with UPDATE=1");
    buf_fini(&table);
    buf_fini(&whole);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_option_of_docker_compose_is_known)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
