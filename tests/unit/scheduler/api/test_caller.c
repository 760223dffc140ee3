// SPDX-License-Identifier: Apache-2.0
/* Recognising a client that is older than the previous release. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "scheduler/api/caller.h"

static int check_deployment(const char *files, const char *checkout, bool has_token,
                            struct err *why) {
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    r.files = (char *) (uintptr_t) files;
    r.checkout = (char *) (uintptr_t) checkout;
    return caller_check_release(&(struct scope){.has_token = has_token}, &r.base, why);
}

static void test_files_without_a_checkout_are_refused(void **) {
    struct err why = {0};
    assert_int_equal(check_deployment("/srv/shop/compose.yaml", "", false, &why), -ENOTSUP);
    assert_non_null(strstr(why.text, "too old for this cluster; upgrade it"));
}

static void test_current_clients_are_accepted(void **) {
    struct err why = {0};
    assert_int_equal(check_deployment("/srv/shop/compose.yaml", "1234", false, &why), 0);
    assert_int_equal(check_deployment("", "", false, &why), 0);             /* standard input */
    assert_int_equal(check_deployment("/compose.yaml", "", true, &why), 0); /* the HTTP API */
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_files_without_a_checkout_are_refused),
                                       cmocka_unit_test(test_current_clients_are_accepted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
