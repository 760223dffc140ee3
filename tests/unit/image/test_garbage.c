// SPDX-License-Identifier: Apache-2.0
/* Which images go by themselves: the decision alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/image/eviction.h"
#include "runtime/image/image.h"

#define HOUR UINT64_C(3600000)
#define GIB (UINT64_C(1) << 30)

static void test_the_longest_unused_goes_first(void **state) {
    (void) state;
    struct garbage_image v[] = {
        {.pulled = true, .idle_ms = 3 * HOUR},
        {.pulled = true, .idle_ms = 90 * HOUR, .used = true},
        {.pulled = false, .idle_ms = 80 * HOUR}, /* from a file */
        {.pulled = true, .idle_ms = 7 * HOUR},
        {.pulled = true, .idle_ms = HOUR - 1}, /* no app names it yet */
    };
    assert_int_equal(image__pick_eviction_victim(v, 5), 3);
    v[3].used = true;
    assert_int_equal(image__pick_eviction_victim(v, 5), 0);
    v[0].used = true;
    assert_int_equal(image__pick_eviction_victim(v, 5), 5);
    assert_int_equal(image__pick_eviction_victim(v, 0), 0);
}

static void test_excess_is_what_is_above_the_watermark(void **state) {
    (void) state;
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 50 * GIB), 0);
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 15 * GIB), 0);
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 5 * GIB), 10 * GIB);
    assert_int_equal(image__bytes_above_disk_limit(0, 0), 0);
    assert_true(image_gc_min_idle_ms(1) < image_gc_min_idle_ms(0));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_longest_unused_goes_first),
        cmocka_unit_test(test_excess_is_what_is_above_the_watermark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
