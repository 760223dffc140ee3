// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/template.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"

/* Every part of TEXT as one letter for its kind and what it says in brackets. */
static int parts(const char *text, char *ret, size_t size, struct err *err) {
    struct template_part p;
    size_t at = 0;
    int r;
    *ret = 0;
    while ((r = template_next(text, strlen(text), &at, &p, err)) > 0) {
        size_t n = strlen(ret);
        if (p.kind == TEMPLATE_VALUE)
            snprintf(ret + n, size - n, "[%d]", (int) p.key);
        else
            snprintf(ret + n, size - n, "%c[%.*s]", "tvesc"[p.kind], (int) p.len, p.s);
    }
    return r;
}

static void test_template_parts_are_told_apart(void **state) {
    (void) state;
    static const struct {
        const char *text, *parts;
    } t[] = {
        {"", ""},
        {"a } {b} }}", "t[a } {b} }}]"},
        {"a{{.Task.Slot}}b", "t[a][5]t[b]"},
        {"{{ .Service.Name\n}}{{\t.Node.Hostname }}", "[0][2]"},
        {"{{env \"A\"}}{{ secret  \"b.c\" }}{{config \"/etc/x y\"}}", "e[A]s[b.c]c[/etc/x y]"},
        {"{{env \"\"}}", "e[]"},
        {"{{\"{{\"}}x{{\"}}\"}}", "t[{{]t[x]t[}}]"},
    };
    for (size_t i = 0; i < array_len(t); i++) {
        char found[200];
        assert_int_equal(parts(t[i].text, found, sizeof found, NULL), 0);
        assert_string_equal(found, t[i].parts);
    }
}

static void test_template_names_what_is_not_done(void **state) {
    (void) state;
    static const struct {
        const char *text, *sentence;
    } t[] = {
        {"{{range .X}}",
         "line 1, column 3: range is not supported in templates: use .Service.Name, "},
        {"a\n b{{ if eq 1 1 }}", "line 2, column 6: if "},
        {"{{end}}", "line 1, column 3: end "},
        {"{{env \"A\" | upper}}", "line 1, column 11: a pipeline "},
        {"{{- .Task.Slot}}", "line 1, column 3: trimming of white space "},
        {"{{.Task.Slot -}}", "line 1, column 14: trimming of white space "},
        {"{{$x := 1}}", "line 1, column 3: a variable "},
        {"{{/* x */}}", "line 1, column 3: a comment "},
        {"{{.Service.Labels.a}}", "line 1, column 3: this field "},
        {"{{.Task.Slots}}", "line 1, column 3: this field "},
        {"{{env `A`}}", "line 1, column 7: a raw string "},
        {"{{env \"\\n\"}}", "line 1, column 8: an escape "},
        {"{{}}", "line 1, column 3: an empty action "},
        {"{{", "line 1, column 3: an unclosed action "},
        {"{{env \"A", "line 1, column 9: an unclosed action "},
        {"{{.Task.Slot", "line 1, column 13: an unclosed action "},
        {"{{.Task.Slot}", "line 1, column 13: this "},
        {"pass{{word}}", "line 1, column 7: this "}, /* and no word of it */
    };
    for (size_t i = 0; i < array_len(t); i++) {
        struct err err = {0};
        assert_int_equal(template_check(t[i].text, strlen(t[i].text), &err), -EINVAL);
        if (strncmp(err.text, t[i].sentence, strlen(t[i].sentence)) != 0)
            fail_msg("%s: wanted \"%s\", got \"%s\"", t[i].text, t[i].sentence, err.text);
    }
}

static void test_template_of_a_volume_is_told_by_its_name(void **state) {
    (void) state;
    static const struct {
        const char *name, *volume;
        bool gives;
    } t[] = {
        {"data", "data", true},
        {"data", "data-1", false},
        {"data-{{.Task.Slot}}", "data-1", true},
        {"data-{{.Task.Slot}}", "data-10000", true},
        {"data-{{.Task.Slot}}", "data-01", false},
        {"data-{{.Task.Slot}}", "data-0", false},
        {"data-{{.Task.Slot}}", "data-", false},
        {"data-{{.Task.Slot}}", "data-1x", false},
        {"data-{{.Task.Slot}}", "date-1", false},
        {"{{ .Task.Slot }}0-{{.Task.Slot}}", "120-12", true},
        {"{{.Task.Slot}}0-{{.Task.Slot}}", "120-1", false},
        {"{{.Service.Name}}", "db", true},
        {"{{.Service.Name}}.{{.Task.Slot}}", "db.7", true},
        {"{{.Service.Name}}.{{.Task.Slot}}", "db2.7", false},
    };
    char name[TEMPLATE_VOLUME_MAX];
    assert_string_equal(template_volume("{{.Service.Name}}-{{.Task.Slot}}", "db", 12, name),
                        "db-12");
    for (size_t i = 0; i < array_len(t); i++)
        if (template_gives_volume(t[i].name, "db", t[i].volume) != t[i].gives)
            fail_msg("%s: %s", t[i].name, t[i].volume);
}

static void test_template_in_a_volume_stays_the_same_for_a_replica(void **state) {
    (void) state;
    struct err err = {0};
    char deep[CHECK_RESOURCE_NAME_MAX] = "{{.Service.Name}}";
    assert_int_equal(value_volume("data-{{.Task.Slot}}", &err), 0);
    assert_int_equal(value_volume("{{ .Service.Name }}.{{.Task.Slot}}", &err), 0);
    assert_int_equal(value_volume("data-{{.Task.ID}}", &err), -EINVAL);
    assert_non_null(strstr(err.text, "only {{.Task.Slot}} and {{.Service.Name}}"));
    assert_int_equal(value_volume("a/{{.Task.Slot}}", &err), -EINVAL);
    memset(deep + strlen(deep), 'x', sizeof deep - 1 - strlen(deep));
    assert_int_equal(value_volume(deep, &err), -EINVAL); /* with a long name of a service */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_template_parts_are_told_apart),
        cmocka_unit_test(test_template_names_what_is_not_done),
        cmocka_unit_test(test_template_of_a_volume_is_told_by_its_name),
        cmocka_unit_test(test_template_in_a_volume_stays_the_same_for_a_replica),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
