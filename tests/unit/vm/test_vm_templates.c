// SPDX-License-Identifier: Apache-2.0
/* Which start leaves a template, and which begins as a copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <unistd.h>

#include "runtime/vm/template_cache.h"

static struct vm_templates all;
static int fds[2];

static enum vm_template_use start(uint32_t cpus, int64_t now_ms) {
    const struct vm_kind k = {
        .boot = "0123", .memory_bytes = 1 << 28, .cpus = cpus, .disks = 1, .taps = 1};
    return vm_templates_choose(&all, &k, now_ms, fds);
}

static void fill(void) {
    assert_int_equal(fcntl(fds[0], F_ADD_SEALS, F_SEAL_WRITE), 0);
    assert_int_equal(start(1, 3), VM_TEMPLATE_NONE); /* half of it is none */
    assert_int_equal(fcntl(fds[1], F_ADD_SEALS, F_SEAL_WRITE), 0);
}

static void test_the_second_start_leaves_one_for_the_third(void **) {
    assert_int_equal(start(1, 1), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 2), VM_TEMPLATE_MAKE);
    assert_int_equal(start(1, 3), VM_TEMPLATE_NONE);
    fill();
    assert_int_equal(start(1, 4), VM_TEMPLATE_COPY);
    assert_int_equal(start(2, 5), VM_TEMPLATE_NONE); /* another kind */
    vm_templates_fini(&all);
}

static void test_one_that_a_copy_found_bad_is_made_again(void **) {
    assert_int_equal(start(1, 1), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 2), VM_TEMPLATE_MAKE);
    fill();
    assert_int_equal(start(1, 4), VM_TEMPLATE_COPY);
    assert_int_equal(fcntl(fds[1], F_ADD_SEALS, VM_TEMPLATE_BAD), 0);
    assert_int_equal(start(1, 5), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 700000), VM_TEMPLATE_MAKE);
    vm_templates_fini(&all);
}

static void test_a_machine_that_has_read_its_disks_leaves_none(void **) {
    const struct vm_kind k = {.boot = "0123", .reads_disks = true};
    for (int now_ms = 1; now_ms < 4; now_ms++)
        assert_int_equal(vm_templates_choose(&all, &k, now_ms, fds), VM_TEMPLATE_NONE);
    vm_templates_fini(&all);
}

static bool any_told(void) {
    bool any = false;
    for (int i = 0; i < TEMPLATES_MAX; i++) any |= all.all[i].told;
    return any;
}

static void test_one_that_cannot_be_made_is_tried_again(void **) {
    assert_int_equal(start(1, 1), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 2), VM_TEMPLATE_MAKE);
    assert_int_equal(write(fds[1], "no", 2), 2);
    assert_int_equal(fcntl(fds[1], F_ADD_SEALS, VM_TEMPLATE_BAD), 0);
    assert_false(any_told());
    assert_int_equal(start(1, 3), VM_TEMPLATE_NONE);
    assert_true(any_told());
    assert_int_equal(start(1, 700000), VM_TEMPLATE_MAKE);
    assert_false(any_told());
    vm_templates_fini(&all);
}

static void test_one_that_nobody_filled_is_made_again(void **) {
    assert_int_equal(start(1, 1), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 2), VM_TEMPLATE_MAKE);
    assert_int_equal(start(1, 500000), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 700000), VM_TEMPLATE_MAKE);
    vm_templates_fini(&all);
}

static void test_the_one_used_longest_ago_makes_room(void **) {
    for (uint32_t cpus = 1; cpus <= TEMPLATES_MAX; cpus++)
        assert_int_equal(start(cpus, cpus), VM_TEMPLATE_NONE);
    assert_int_equal(start(1, 10), VM_TEMPLATE_MAKE);
    assert_int_equal(start(9, 11), VM_TEMPLATE_NONE); /* instead of 2 */
    assert_int_equal(start(3, 12), VM_TEMPLATE_MAKE);
    assert_int_equal(start(2, 13), VM_TEMPLATE_NONE);
    vm_templates_fini(&all);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_second_start_leaves_one_for_the_third),
        cmocka_unit_test(test_one_that_a_copy_found_bad_is_made_again),
        cmocka_unit_test(test_one_that_cannot_be_made_is_tried_again),
        cmocka_unit_test(test_one_that_nobody_filled_is_made_again),
        cmocka_unit_test(test_the_one_used_longest_ago_makes_room),
        cmocka_unit_test(test_a_machine_that_has_read_its_disks_leaves_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
