// SPDX-License-Identifier: Apache-2.0
/* The same idea has the same option in every command. An exception must be a spelling that Docker or a release has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "cli/commands/network/route_traffic.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "proto/base/mem.h"

enum { COMMANDS_MAX = 256, OPTIONS_MAX = 48, PATH_BYTES = 64 };

static struct command {
    char path[PATH_BYTES]; /* "node drain" */
    struct opt opts[OPTIONS_MAX];
    int n;
} commands[COMMANDS_MAX];
static size_t n_commands;
static struct cli cli;
static char path[PATH_BYTES];
static unsigned violations;

static void record_command(void *, const struct usage *, const struct opt *opts, int n) {
    assert_true(n_commands < COMMANDS_MAX && n <= OPTIONS_MAX);
    struct command *c = &commands[n_commands++];
    snprintf(c->path, sizeof c->path, "%s", path + 1);
    memcpy(c->opts, opts, (size_t) n * sizeof *opts);
    c->n = n;
}

static void visit_group(void *, const struct cli_command *group) {
    const size_t len = strlen(path);
    if (len && group == cli_commands) return; /* `orlop compose` repeats them all */
    for (const struct cli_command *c = group; c->name; c++) {
        snprintf(path + len, sizeof path - len, " %s", c->name);
        c->run(&cli, 1, (char *[]){(char *) (uintptr_t) c->name, NULL});
    }
    path[len] = 0;
}

static int read_commands(void **) {
    static const struct cli_reader reader = {.verb = record_command, .group = visit_group};
    cli.reader = &reader;
    visit_group(NULL, cli_commands);
    return n_commands > 100 ? 0 : -1;
}

static const struct opt *find_option(const struct command *c, const char *name) {
    for (int i = 0; i < c->n; i++)
        if (c->opts[i].name && c->opts[i].kind != OPT_REFUSED && str_eq(c->opts[i].name, name))
            return &c->opts[i];
    return NULL;
}

/* Whether WORDS, separated by commas, include WORD. */
static bool is_listed(const char *words, const char *word) {
    char list[512], item[PATH_BYTES + 2];
    snprintf(list, sizeof list, ",%s,", words);
    snprintf(item, sizeof item, ",%s,", word);
    return strstr(list, item) != NULL;
}

static void require(bool holds, const struct command *c, const char *rule, const char *option) {
    if (!holds) print_error("%s: %s: --%s\n", c->path, rule, option);
    violations += !holds;
}

static void assert_no_violations(void) {
    const unsigned found = violations;
    violations = 0;
    assert_int_equal(found, 0);
}

#define each_command(c) for (const struct command *c = commands; (c) < commands + n_commands; (c)++)
#define each_option(o, c) for (const struct opt *o = (c)->opts; (o) < (c)->opts + (c)->n; (o)++)

static void test_letters_abbreviate_the_same_options(void **) {
    static const char *const meanings[128] = {
        ['A'] = "after-context",
        ['B'] = "before-context",
        ['C'] = "around",
        ['H'] = "host",
        ['L'] = "follow-link",
        ['P'] = "service-ports",
        ['T'] = "no-TTY,no-tty",
        ['V'] = "renew-anon-volumes",
        ['a'] = "all,all-tags,archive,attach,author",
        ['c'] = "change",
        ['d'] = "detach,driver",
        ['e'] = "env",
        ['f'] = "file,filter,follow,force,format",
        ['h'] = "help",
        ['i'] = "ignore-case,input,interactive",
        ['l'] = "label,link",
        ['m'] = "memory,message",
        ['n'] = "tail",
        ['o'] = "opt,output",
        ['p'] = "password,pause,project-name,publish",
        ['q'] = "quiet",
        ['s'] = "signal,stop",
        ['t'] = "tag,timeout,timestamps,tty",
        ['u'] = "user,username",
        ['v'] = "verbose,version,volume,volumes",
        ['w'] = "watch,workdir",
        ['y'] = "yes",
    };
    each_command(c) each_option(o, c) {
        const char *known = meanings[(int) o->letter];
        if (o->letter && o->name && args_is_shown(o))
            require(known && is_listed(known, o->name), c, "new meaning of its letter", o->name);
    }
    assert_no_violations();
}

static void test_timeouts_take_units(void **) {
    each_command(c) each_option(o, c) {
        if (!o->name || !args_is_shown(o) || !str_ends(o->name, "timeout")) continue;
        require(o->kind != OPT_NUMBER && str_eq(o->value, "TIME"), c, "takes no units", o->name);
    }
    assert_no_violations();
}

static void test_commands_that_wait_have_a_limit(void **) {
    /* These stay attached to something that has no end. */
    static const char *const attached = "exec,dev";
    each_command(c) {
        if (find_option(c, "detach") && !is_listed(attached, c->path))
            require(find_option(c, "wait-timeout"), c, "missing", "wait-timeout");
    }
    assert_no_violations();
}

static void test_lists_and_inspections_have_a_format(void **) {
    each_command(c) {
        if (str_ends(c->path, "ls") || str_ends(c->path, "inspect") || str_ends(c->path, "history"))
            require(find_option(c, "format"), c, "missing", "format");
    }
    assert_no_violations();
}

static void test_lists_can_print_only_names(void **) {
    each_command(c) {
        if (str_eq(c->path, "ls") || str_ends(c->path, " ls"))
            require(find_option(c, "quiet"), c, "missing", "quiet");
    }
    assert_no_violations();
}

static void test_backups_are_selected_by_both_spellings(void **) {
    /* Next to --to REVISION, --from would be read as a revision. */
    static const char *const ambiguous = "app rollback";
    each_command(c) {
        const struct opt *from = find_option(c, "from"), *backup = find_option(c, "backup");
        if (from && from->help && strstr(from->help, "backup"))
            require(backup, c, "missing", "backup");
        if (backup && args_takes_value(backup) && !is_listed(ambiguous, c->path))
            require(from, c, "missing", "from");
    }
    assert_no_violations();
}

static void test_route_logs_does_not_mistake_follow_for_a_file(void **) {
    char *argv[] = {(char[]){"logs"}, (char[]){"-f"}, (char[]){"no-such-service"}, NULL};
    struct cli invocation = {0};
    assert_int_equal(cmd_route_logs(&invocation, 3, argv), EXIT_USAGE);
    strv_fini(&invocation.project.files);
}

static void test_lists_with_several_apps_can_select_one(void **) {
    each_command(c) {
        if (is_listed("snapshot ls,canary ls,route ls,data ls,job ls,task ls,ps", c->path))
            require(find_option(c, "project-name"), c, "missing", "project-name");
    }
    assert_no_violations();
}

static void test_seconds_are_rounded_up(void **) {
    static const struct {
        const char *text;
        uint32_t seconds;
    } cases[] = {{"0", 0}, {"90", 90}, {"1m30s", 90}, {"1ms", 1}, {"4294967295", UINT32_MAX}};
    uint32_t seconds;
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(duration_parse_seconds(cases[i].text, UINT32_MAX, &seconds), 0);
        assert_int_equal(seconds, cases[i].seconds);
    }
    static const char *const invalid[] = {"", "-1", "soon", "2m", "61"};
    for (size_t i = 0; i < array_len(invalid); i++)
        assert_true(duration_parse_seconds(invalid[i], 60, &seconds) < 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_letters_abbreviate_the_same_options),
        cmocka_unit_test(test_timeouts_take_units),
        cmocka_unit_test(test_commands_that_wait_have_a_limit),
        cmocka_unit_test(test_lists_and_inspections_have_a_format),
        cmocka_unit_test(test_lists_can_print_only_names),
        cmocka_unit_test(test_backups_are_selected_by_both_spellings),
        cmocka_unit_test(test_route_logs_does_not_mistake_follow_for_a_file),
        cmocka_unit_test(test_lists_with_several_apps_can_select_one),
        cmocka_unit_test(test_seconds_are_rounded_up),
    };
    return cmocka_run_group_tests(tests, read_commands, NULL);
}
