// SPDX-License-Identifier: Apache-2.0
/* What `ld.so --list` and `qemu --version` say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/vm/files.h"

static void test_libraries_are_found_once(void **) {
    struct strv v = {0};
    assert_int_equal(vm_parse_libraries("\tlinux-vdso.so.1 (0x00007ffd)\n"
                                        "\tlibz.so.1 => /lib/x86_64-linux-gnu/libz.so.1 (0x1)\n"
                                        "\tlibz.so.1 => /lib/x86_64-linux-gnu/libz.so.1 (0x1)\n"
                                        "\tlibgone.so.1 => not found\n"
                                        "\t/lib64/ld-linux-x86-64.so.2 (0x2)",
                                        &v),
                     0);
    assert_int_equal(v.n, 2);
    assert_string_equal(v.v[0], "/lib/x86_64-linux-gnu/libz.so.1");
    assert_string_equal(v.v[1], "/lib64/ld-linux-x86-64.so.2");
    strv_fini(&v);
}

static void test_versions(void **) {
    assert_int_equal(vm_parse_version("QEMU emulator version 7.2.22 (Debian 1:7.2)\n"), 7);
    assert_int_equal(vm_parse_version("QEMU emulator version 10.0.2\n"), 10);
    assert_int_equal(vm_parse_version("hello\n"), 0);
}

/* Whatever this machine has: an answer, with a reason when it is no. */
int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_libraries_are_found_once),
        cmocka_unit_test(test_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
