// SPDX-License-Identifier: Apache-2.0
/* The manual on a terminal, and `orlop --help`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/commands/help.h"
#include "cli/output/markdown.h"
#include "proto/base/mem.h"

static char *printed(const char *markdown, size_t width) {
    char *text;
    size_t n;
    FILE *f = open_memstream(&text, &n);
    assert_non_null(f);
    markdown_print(f, markdown, width);
    assert_int_equal(fclose(f), 0);
    return text;
}

static void test_markdown_becomes_text(void **) {
    static const struct {
        const char *markdown, *text;
    } cases[] = {
        {"# Top\n\n## Below\n", "Top\n===\n\nBelow\n-----\n"},
        {"one two three four five six seven eight nine\nten",
         "one two three four five six seven eight\nnine ten\n"},
        {"**Bold**, *so*, `a *[b](c)`", "Bold, so, `a *[b](c)`\n"},
        {"[a `b`](../x/jobs.md#c), [d](#e)", "a `b` (orlop help jobs), d\n"},
        {"[age](https://age.example/a.md)", "age (https://age.example/a.md)\n"},
        {"- one two three four five six seven eight\n  nine\n10. b\n",
         "  - one two three four five six seven\n    eight nine\n  10. b\n"},
        {"a\n\n<!-- test: b -->\n```yaml\n# c\n\n  - *d\n```\n", "a\n\n    # c\n\n      - *d\n"},
        {"| a | b |\n|---|---|\n| `longer than its own column` | c | d |\n| e | |\n",
         "  a                     b\n  --------------------------------------\n"
         "  `longer than its own column`\n                        c | d\n  e\n"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *text = printed(cases[i].markdown, 40);
        assert_string_equal(text, cases[i].text);
    }
}

static void test_every_page_is_shown_without_marks(void **) {
    assert_non_null(help_topic("cluster"));
    for (const struct help_topic *t = help_topics; t->name; t++) {
        auto_free char *text = printed(t->markdown, 80);
        assert_true(str_starts(t->markdown, "# "));
        assert_ptr_equal(help_topic(t->name), t); /* no name twice */
        static const char *const marks[] = {"](", "**", "```", "<!--", "|--", "\n#"};
        for (size_t i = 0; i < array_len(marks); i++)
            if (strstr(text, marks[i])) fail_msg("%s: %.60s", t->name, strstr(text, marks[i]));
    }
}

static void test_help_has_groups_options_and_codes(void **) {
    struct cli cli = {0};
    auto_free char *text = NULL;
    size_t n;
    FILE *f = open_memstream(&text, &n);
    help_print(&cli, f);
    assert_int_equal(fclose(f), 0);
    assert_non_null(help_heading(cli_commands));
    assert_non_null(strstr(text, "\ncluster:\n  init "));
    assert_non_null(strstr(text, "\n  -v, --version "));
    assert_non_null(strstr(text, "\n  5    not found\n"));
    assert_null(cli.reader);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_markdown_becomes_text),
        cmocka_unit_test(test_every_page_is_shown_without_marks),
        cmocka_unit_test(test_help_has_groups_options_and_codes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
