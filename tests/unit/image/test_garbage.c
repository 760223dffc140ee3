// SPDX-License-Identifier: Apache-2.0
/* Which images go by themselves: the decision alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/image/eviction.h"
#include "runtime/image/image.h"

constexpr int64_t HOUR = 3600000;
constexpr int64_t NOW = 1000 * HOUR;
constexpr uint64_t GIB = UINT64_C(1) << 30;

#define expect_class(class, ...)                                                                   \
    assert_int_equal(image__classify_garbage(&(struct garbage_image){__VA_ARGS__}, NOW),           \
                     IMAGE_GARBAGE_##class)

static void test_what_is_needed_or_was_tagged_stays(void **) {
    expect_class(NONE, .used = true, .superseded = true);
    expect_class(NONE, .has_own_tag = true, .superseded = true);
    expect_class(NONE, .held = true);
    expect_class(NONE, .has_built_tag = true);
}

static void test_classes_of_garbage(void **) {
    expect_class(UNUSED, .last_use_ms = NOW - HOUR);
    expect_class(EXPIRED, .superseded = true);
    expect_class(EXPIRED, .superseded = true, .has_built_tag = true);
    expect_class(OLD_RELEASE, .superseded = true, .held = true);
}

static void test_an_image_that_may_be_deployed_soon_stays_for_an_hour(void **) {
    expect_class(NONE, .last_use_ms = NOW - HOUR + 1);
    expect_class(NONE, .last_use_ms = NOW + HOUR); /* the clock was set back */
    expect_class(NONE, .superseded = true, .requested_ms = NOW - 1, .superseded_ms = NOW - 2);
    expect_class(EXPIRED, .superseded = true, .requested_ms = NOW - 2, .superseded_ms = NOW - 1);
    /* It was copied from another node just now. */
    expect_class(EXPIRED, .superseded = true, .last_use_ms = NOW, .superseded_ms = NOW - 1);
}

static void test_excess_is_what_is_above_the_watermark(void **) {
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 50 * GIB), 0);
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 15 * GIB), 0);
    assert_int_equal(image__bytes_above_disk_limit(100 * GIB, 5 * GIB), 10 * GIB);
    assert_int_equal(image__bytes_above_disk_limit(0, 0), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_needed_or_was_tagged_stays),
        cmocka_unit_test(test_classes_of_garbage),
        cmocka_unit_test(test_an_image_that_may_be_deployed_soon_stays_for_an_hour),
        cmocka_unit_test(test_excess_is_what_is_above_the_watermark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
