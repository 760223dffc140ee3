// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/mem.h"
#include "proto/base/timespan.h"
#include "proto/base/timestamp.h"

static void test_timestamp_parse_is_strict(void **) {
    static const char *const invalid[] = {"",
                                          "1970-01-01",
                                          "1970-13-01T00:00:00Z",
                                          "1970-01-01 00:00:00Z",
                                          "1970-01-01T00:00:00",
                                          "1970-01-01T00:00Z",
                                          "1970-01-01T00:00:00+1:00",
                                          "1970-01-01T00:00:00+24:00",
                                          "x970-01-01T00:00:00Z",
                                          " 1970-01-01T00:00:00Z",
                                          "1970-1-01T00:00:00Z",
                                          "2023-02-29T00:00:00Z",
                                          "1970-01-01T24:00:00Z",
                                          "1970-01-01T00:60:00Z",
                                          "1970-01-01T00:00:61Z",
                                          "1970-01-01T00:00:00.Z",
                                          "1970-01-01T00:00:00Zx"};
    int64_t ms = 0;
    assert_int_equal(timestamp_parse_ms("1970-01-01T00:00:01Z", &ms), 0);
    assert_int_equal(ms, 1000);
    assert_int_equal(timestamp_parse_ms("2000-02-29T23:59:59.5-01:30", &ms), 0);
    assert_int_equal(ms, 951874199500);
    assert_int_equal(timestamp_parse_ms("0001-01-01T00:00:00.00000000000001Z", &ms), 0);
    assert_int_equal(ms, -62135596800000); /* Go's zero time, which images have */
    assert_int_equal(timestamp_parse_ms(NULL, &ms), -EINVAL);
    for (size_t i = 0; i < array_len(invalid); i++)
        if (timestamp_parse_ms(invalid[i], &ms) != -EINVAL) fail_msg("accepted '%s'", invalid[i]);
}

static void test_typed_timestamp_without_a_zone_is_local(void **) {
    struct timespec t;
    char text[TIMESTAMP_MAX];
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    assert_int_equal(timestamp_parse("2023-07-01 12:30", TIMESTAMP_TYPED, &t), 0);
    assert_string_equal(timestamp_utc(t.tv_sec, TIMESTAMP_RFC3339, text), "2023-07-01T10:30:00Z");
    assert_string_equal(timestamp_local(t.tv_sec, "%H:%M %Z", text), "12:30 CEST");
    assert_int_equal(timestamp_parse("2023-07-01T12", TIMESTAMP_TYPED, &t), -EINVAL);
}

static void test_timestamp_formats(void **) {
    char text[TIMESTAMP_MAX];
    assert_string_equal(timestamp_of_ms(1700000000005, text), "2023-11-14T22:13:20.005Z");
    assert_string_equal(timestamp_of_ns(1999999999, 6, text), "1970-01-01T00:00:01.999999Z");
    assert_string_equal(timestamp_of_ns(1999999999, 0, text), "1970-01-01T00:00:01Z");
    assert_string_equal(timestamp_utc(INT64_MAX, TIMESTAMP_DATE, text), "");
}

static void test_timespan_parse(void **) {
    static const struct {
        const char *text;
        int code;
        int64_t ns;
    } cases[] = {
        {"0", 0, 0},
        {"1m1.5s", 0, 61500000000},
        {"-2\u00b5s", 0, -2000},
        {"1w1d", 0, 691200000000000},
        {"9223372036854775807ns", 0, INT64_MAX},
        {"9223372036854775808ns", -ERANGE, 0},
        {"99999999999999w", -ERANGE, 0},
        {"", -EINVAL, 0},
        {"5", -EINVAL, 0},
        {"5min", -EINVAL, 0},
        {"1h 5m", -EINVAL, 0},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        int64_t ns = 0;
        const int r = timespan_parse(cases[i].text, &ns, NULL);
        if (r != cases[i].code || ns != cases[i].ns) fail_msg("'%s': %d", cases[i].text, r);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timestamp_parse_is_strict),
        cmocka_unit_test(test_typed_timestamp_without_a_zone_is_local),
        cmocka_unit_test(test_timestamp_formats),
        cmocka_unit_test(test_timespan_parse),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
