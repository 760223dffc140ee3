// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "bus.pb-c.h"
#include "proto/model/upgrade.h"
#include "raft.pb-c.h"

enum { PREVIOUS = STATE_VERSION_PREVIOUS, NEWEST = STATE_VERSION_NEWEST };

static void test_previous_release_runs_only_during_an_upgrade(void **) {
    struct err why;
    assert_true(upgrade_allows_node(PREVIOUS, PREVIOUS));
    assert_true(upgrade_allows_node(NEWEST, PREVIOUS));
    assert_true(upgrade_allows_node(NEWEST + 1, NEWEST));
    assert_false(upgrade_allows_node(PREVIOUS, NEWEST));

    assert_int_equal(upgrade_check_node("n1", PREVIOUS - 1, PREVIOUS - 1, &why), -ENOTSUP);
    assert_string_equal(
        why.text, "node n1 runs a release of Orlop that is too old for this cluster; upgrade it");
}

static void test_new_method_waits_for_the_upgrade(void **) {
    const Orlop__Empty request = ORLOP__EMPTY__INIT;
    struct err why;
    assert_int_equal(upgrade_check_request(ORLOP__METHOD__APP_LIST, &request.base, PREVIOUS, &why),
                     0);
    assert_int_equal(upgrade_check_request(UPGRADE_FIRST_NEW_NUMBER, &request.base, NEWEST, &why),
                     0);

    assert_int_equal(upgrade_check_request(UPGRADE_FIRST_NEW_NUMBER, &request.base, PREVIOUS, &why),
                     -ENOTSUP);
    assert_non_null(strstr(why.text, "`orlop node ls`"));
}

static unsigned number_of(const ProtobufCMessage *m, const char *field) {
    return protobuf_c_message_descriptor_get_field_by_name(m->descriptor, field)->id;
}

/* Whether the highest number that ROOT uses is NUMBER. */
static bool is_highest(const ProtobufCMessage *root, unsigned number) {
    return upgrade_uses_number_from(root, number) && !upgrade_uses_number_from(root, number + 1);
}

static void test_only_fields_that_are_set_count(void **) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Commit commit = ORLOP__COMMIT__INIT;
    assert_false(upgrade_uses_number_from(&r.base, 1));

    r.ranked = (const char *[]){(char *) ""};
    r.n_ranked = 1;
    assert_true(is_highest(&r.base, number_of(&r.base, "ranked")));
    r.commit = &commit;
    assert_true(is_highest(&r.base, number_of(&r.base, "commit")));
    r.rollback_to = UINT64_C(1) << 32;
    assert_true(is_highest(&r.base, number_of(&r.base, "rollback_to")));
    r.checkout = (char *) "-";
    assert_true(is_highest(&r.base, number_of(&r.base, "checkout")));
    r.for_preview = true;
    assert_true(is_highest(&r.base, number_of(&r.base, "for_preview")));
}

static void test_nested_fields_and_enum_values_count(void **) {
    Orlop__Service first = ORLOP__SERVICE__INIT, second = ORLOP__SERVICE__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    app.services = (Orlop__Service *[]){&first, &second};
    app.n_services = 2;
    r.app = &app;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    second.never_pull = true;
    assert_true(is_highest(&e.base, number_of(&second.base, "never_pull")));

    Orlop__AppLifeRequest life = ORLOP__APP_LIFE_REQUEST__INIT;
    life.verb = UPGRADE_FIRST_NEW_NUMBER;
    assert_int_equal(upgrade_check_request(ORLOP__METHOD__APP_LIFE, &life.base, PREVIOUS, NULL),
                     -ENOTSUP);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_previous_release_runs_only_during_an_upgrade),
        cmocka_unit_test(test_new_method_waits_for_the_upgrade),
        cmocka_unit_test(test_only_fields_that_are_set_count),
        cmocka_unit_test(test_nested_fields_and_enum_values_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
