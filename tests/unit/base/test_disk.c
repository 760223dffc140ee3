// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/disk.h"
#include "proto/base/mem.h"

#define MIB(n) (UINT64_C(n) << 20)

static void test_level_and_text_name_what_is_short(void **) {
    static const struct {
        struct disk_space disk;
        enum disk_level level;
        const char *text;
    } cases[] = {
        {{0, 0, 0, 0}, DISK_OK, "0 of 0 MiB free"},
        {{MIB(400), MIB(128), 0, 0}, DISK_OK, "128 of 400 MiB free"},
        {{MIB(400), MIB(64), 0, 0}, DISK_LOW, "64 of 400 MiB free"},
        {{MIB(400), MIB(63), 9000, 8000}, DISK_FULL, "63 of 400 MiB free"},
        {{MIB(10000), MIB(1400), 0, 0}, DISK_LOW, "1400 of 10000 MiB free"},
        {{MIB(900000), MIB(9000), 0, 0}, DISK_OK, "9000 of 900000 MiB free"},
        {{MIB(400), MIB(300), 9000, 900}, DISK_LOW, "900 of 9000 inodes free"},
        {{MIB(400), MIB(99), 9000, 0}, DISK_FULL, "99 of 400 MiB and 0 of 9000 inodes free"},
    };
    char text[DISK_TEXT_MAX];
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_string_equal(disk_describe(&cases[i].disk, text), cases[i].text);
        assert_int_equal(disk_level(&cases[i].disk), cases[i].level);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_level_and_text_name_what_is_short)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
