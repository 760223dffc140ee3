// SPDX-License-Identifier: Apache-2.0
/* The values of stored variables are removed from what a source reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "cli/node/source/redact.h"

static const char *redacted(const char *text, const char *value, bool is_file) {
    static char copy[200];
    Orlop__Variable v = ORLOP__VARIABLE__INIT, *list[] = {&v};
    Orlop__AppVariables m = ORLOP__APP_VARIABLES__INIT;
    if (is_file)
        v.data = (ProtobufCBinaryData){strlen(value), (uint8_t *) value};
    else
        v.value = value;
    m.app = "shop";
    m.variables = list;
    m.n_variables = 1;
    snprintf(copy, sizeof copy, "%s", text);
    redact_variables(copy, &m);
    return copy;
}

static void test_values(void **) {
    assert_string_equal(redacted("bad \"hunter22\"", "hunter22", false), "bad \"***\"");
    assert_string_equal(redacted("xhunter22y hunter22", "hunter22", false), "x***y ***");
    assert_string_equal(redacted("cut: correct hor...", "correct horse", false), "cut: ***...");
    assert_string_equal(redacted("a first b second", "first\r\nsecond\n", false), "a *** b ***");
    assert_string_equal(redacted("bad pass?word", "pass\x01word", false), "bad ***");
}

static void test_short_values(void **) {
    assert_string_equal(redacted("prod product", "prod", false), "*** product");
    assert_string_equal(redacted("port 80", "80", false), "port 80");
}

static void test_files(void **) {
    assert_string_equal(redacted("is hunter22", "A=1\nKEY='hunter22'\n", true), "is ***");
    assert_string_equal(redacted("is hunter22", "hunter22\n", true), "is ***");
}

static void test_remedies_stay(void **) {
    assert_string_equal(redacted("only an administrator can", "administrator", false),
                        "only an administrator can");
    assert_string_equal(redacted("source key shop", "shop", false), "source key shop");
    assert_string_equal(redacted("is shop-secret", "shop-secret", false), "is ***");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values), cmocka_unit_test(test_short_values),
        cmocka_unit_test(test_files), cmocka_unit_test(test_remedies_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
