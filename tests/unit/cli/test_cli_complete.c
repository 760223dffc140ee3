// SPDX-License-Identifier: Apache-2.0
/* Completions and manual pages have every verb and every option that --help has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands/complete.h"
#include "cli/commands/man.h"
#include "cli/core/args.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { WORDS_MAX = 16, PAGE_MAX = 1 << 20 };

/* What may follow LINE, whose last word is being typed; blanks part words. */
static struct completions ask(const char *line) {
    struct cli cli = {.run_dir = "/nonexistent", .state_dir = "/nonexistent"};
    struct completions found = {0};
    char copy[256];
    const char *words[WORDS_MAX];
    char *at = copy;
    int n = 0;
    snprintf(copy, sizeof copy, "%s", line);
    for (bool more = true; more; n++) {
        words[n] = at;
        at += strcspn(at, " ");
        more = *at != 0;
        *at++ = 0;
    }
    complete(&cli, n, words, &found);
    strv_fini(&cli.project.files);
    return found;
}

static bool has(const char *line, const char *word) {
    struct completions found = ask(line);
    bool there = false;
    for (size_t i = 0; i < found.list.n; i++)
        there |=
            strcspn(found.list.v[i], "\t") == strlen(word) && str_starts(found.list.v[i], word);
    strv_fini(&found.list);
    return there;
}

static bool has_files(const char *line) {
    struct completions found = ask(line);
    strv_fini(&found.list);
    return found.files;
}

struct seen {
    struct cli cli;
    struct cli_reader reader;
    char path[64], dir[64];
    unsigned verbs, options;
};

static char *page_of(const struct seen *s) {
    char file[256];
    char *text = NULL;
    int n = snprintf(file, sizeof file, "%s/orlop", s->dir);
    for (const char *p = s->path; *p && n + 4 < (int) sizeof file; p++)
        file[n++] = *p == ' ' ? '-' : *p; /* it begins with a blank */
    snprintf(file + n, sizeof file - (size_t) n, ".1");
    if (fd_read_file(AT_FDCWD, file, PAGE_MAX, &text, NULL) < 0) fail_msg("there is no %s", file);
    return text;
}

/* As roff has it. */
static void escape(const char *text, char *ret, size_t size) {
    size_t n = 0;
    for (; *text && n + 3 < size; text++) {
        if (*text == '-') ret[n++] = '\\';
        ret[n++] = *text;
    }
    ret[n] = 0;
}

static void on_verb(void *ctx, const struct usage *, const struct opt *opts, int n) {
    struct seen *s = ctx;
    char line[200], name[100], escaped[200];
    auto_free char *page = page_of(s);
    s->verbs++;
    snprintf(line, sizeof line, "%s --", s->path + 1);
    for (int i = 0; i < n; i++) {
        if (!args_is_shown(&opts[i]) || !opts[i].name) continue;
        s->options++;
        snprintf(name, sizeof name, "--%s", opts[i].name);
        if (!has(line, name)) fail_msg("'%s' is not completed with %s", s->path, name);
        escape(name, escaped, sizeof escaped);
        if (!strstr(page, escaped)) fail_msg("the manual of '%s' lacks %s", s->path, name);
    }
}

static void on_group(void *ctx, const struct cli_command *verbs) {
    struct seen *s = ctx;
    char line[100];
    size_t at = strlen(s->path);
    if (at && verbs == cli_commands) return; /* compose: all once more */
    for (const struct cli_command *v = verbs; v->name; v++) {
        snprintf(line, sizeof line, "%s%s", s->path + (at > 0), at ? " " : "");
        if (!has(line, v->name)) fail_msg("'%s' is not completed with %s", line, v->name);
        snprintf(s->path + at, sizeof s->path - at, " %s", v->name);
        char *argv[] = {(char *) (uintptr_t) v->name, NULL};
        (void) v->run(&s->cli, 1, argv);
        s->path[at] = 0;
    }
}

static void test_whole(void **) {
    struct seen s = {.dir = "/tmp/orlop-manual-XXXXXX"};
    struct cli cli = {0};
    assert_non_null(mkdtemp(s.dir));
    assert_int_equal(man_write(&cli, s.dir), 0);
    s.reader = (struct cli_reader){on_verb, on_group, &s};
    s.cli.reader = &s.reader;
    on_group(&s, cli_commands);
    assert_true(s.verbs > 60 && s.options > 400);
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", s.dir);
    assert_int_equal(system(command), 0);
}

static void test_places(void **) {
    assert_true(has("u", "up"));
    assert_false(has("u", "down"));
    assert_true(has("volume ", "prune"));
    assert_true(has("-p shop volume ", "prune"));
    assert_true(has("images --format ", "json"));
    assert_true(has("compose p", "ps"));
    assert_true(has_files("up -f "));
    assert_true(has_files("backup state "));
    assert_false(has_files("up --scale "));
    assert_false(has_files("ps "));
    assert_true(has_files("exec web "));
}

/* Without a scheduler, from the file alone. */
static void test_services(void **) {
    char dir[] = "/tmp/orlop-complete-XXXXXX", file[64], line[128];
    static const char text[] =
        "services: {web: {image: a}, db: {image: b, profiles: [late, 'late;id']}}\n";
    assert_non_null(mkdtemp(dir));
    snprintf(file, sizeof file, "%s/compose.yaml", dir);
    assert_int_equal(fd_replace_file(AT_FDCWD, file, text, strlen(text), 0600), 0);
    snprintf(line, sizeof line, "-f %s stop ", file);
    assert_true(has(line, "web"));
    assert_true(has(line, "db"));
    snprintf(line, sizeof line, "stop -f %s w", file);
    assert_true(has(line, "web"));
    assert_false(has(line, "db"));
    snprintf(line, sizeof line, "-f %s --profile ", file);
    assert_true(has(line, "late"));
    assert_false(has(line, "late;id"));
    unlink(file);
    rmdir(dir);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_whole),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_services),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
