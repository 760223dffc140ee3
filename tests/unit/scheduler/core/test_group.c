// SPDX-License-Identifier: Apache-2.0
/* Who is in the group `orlop`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/core/group.h"

static void test_members(void **) {
    static const char group[] = "root:x:0:\norlopx:x:7:eve\norlop:x:990:ann,bob\nlast:x:8:eve\n";
    static const char passwd[] =
        "root:x:0:0::/:/\nann:x:1000:1000::/:/\nbob:x:1001:1001::/:/\n"
        "bo:x:1002:1002::/:/\neve:x:1003:7::/:/\nprimary:x:1004:990::/:/\n";
    assert_int_equal(group_parse_id(group), 990);
    assert_true(group_text_has_member(group, passwd, 1000));
    assert_true(group_text_has_member(group, passwd, 1001));
    assert_true(group_text_has_member(group, passwd, 1004));
    assert_false(group_text_has_member(group, passwd, 1002));
    assert_false(group_text_has_member(group, passwd, 1003));
    assert_false(group_text_has_member(group, passwd, 5));
}

static void test_none(void **) {
    assert_int_equal(group_parse_id("root:x:0:\n"), -1);
    assert_int_equal(group_parse_id("orlop:x:"), -1);
    assert_int_equal(group_parse_id("orlop:x::ann"), -1);
    assert_false(group_text_has_member("orlop:x::ann", "ann:x:1000:1000::/:/\n", 1000));
    assert_false(group_text_has_member("orlop:x:990:", ":x:1000:1000::/:/\n", 1000));
    assert_false(group_text_has_member("", "", 1000));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_members), cmocka_unit_test(test_none)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
