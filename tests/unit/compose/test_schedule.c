// SPDX-License-Identifier: Apache-2.0
/* Schedules and time zones. The C library, which reads the same files in its own way, is the judge of the latter. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>

#include "cli/compose/zone_file.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/schedule.h"

static struct arena arena;

static int64_t utc(const char *text) {
    struct tm tm = {0};
    assert_non_null(strptime(text, "%Y-%m-%d %H:%M", &tm));
    return timegm(&tm);
}

static struct schedule parsed(const char *text, const char *zone) {
    Orlop__Zone *z = NULL;
    struct schedule s;
    if (zone) assert_int_equal(zone_file_load(zone, &arena, &z, NULL), 0);
    assert_int_equal(schedule_parse(text, z, &s, NULL), 0);
    return s;
}

/* Its moments after FROM (UTC) begin with the texts that follow, up to NULL. */
static void moments(const char *text, const char *zone, const char *from, ...) {
    const struct schedule s = parsed(text, zone);
    char buf[ZONE_TEXT_MAX];
    int64_t t = utc(from);
    va_list ap;
    va_start(ap, from);
    for (const char *want; (want = va_arg(ap, const char *));) {
        zone_format(&s.zone, t = schedule_next(&s, t), buf);
        if (!str_starts(buf, want)) fail_msg("%s: %s, not %s", text, buf, want);
    }
    va_end(ap);
}

static void test_fields(void **) {
    moments("*/25 * * * *", NULL, "2027-01-01 23:25", "2027-01-01 23:50", "2027-01-02 00:00", NULL);
    moments("5,10-20/10 3 * * *", NULL, "2027-12-31 03:05", "2027-12-31 03:10", "2027-12-31 03:20",
            "2028-01-01 03:05", NULL);
    moments("50/5 0 1 JAN,jul *", NULL, "2027-01-01 00:50", "2027-01-01 00:55", "2027-07-01 00:50",
            NULL);
    moments("0 0 31 * *", NULL, "2027-01-31 00:00", "2027-03-31", "2027-05-31", NULL);
    moments("0 0 29 2 *", NULL, "2096-03-01 00:00", "2104-02-29", NULL);
    moments("0 0 29 2 */7", "Europe/Berlin", "2088-03-01 00:00", "2128-02-29", NULL);
    moments("0 0 * * fri-sun", NULL, "2027-01-01 00:00", "2027-01-02", "2027-01-03", "2027-01-08",
            NULL);
    moments("0 0 * * 7", NULL, "2027-01-01 00:00", "2027-01-03", NULL);
    moments("@weekly", NULL, "2027-01-01 00:00", "2027-01-03 00:00", NULL);
    moments("@every 1h30m", NULL, "2027-01-01 00:10", "2027-01-01 01:30", "2027-01-01 03:00", NULL);
    /* Where both are named one is enough; behind a star both count. */
    moments("0 0 13 * fri", NULL, "2027-01-02 00:00", "2027-01-08", "2027-01-13", "2027-01-15",
            NULL);
    moments("0 0 */12 * fri", NULL, "2027-01-02 00:00", "2027-06-25", "2027-08-13", NULL);
}

static void test_what_is_no_schedule(void **) {
    static const char *const bad[] = {"",
                                      "* * * *",
                                      "* * * * * *",
                                      "60 * * * *",
                                      "* 24 * * *",
                                      "* * 0 * *",
                                      "* * * 13 *",
                                      "* * * * 8",
                                      "*/0 * * * *",
                                      "*/90 * * * *",
                                      "5-1 * * * *",
                                      "1, * * * *",
                                      "1- * * * *",
                                      "-1 * * * *",
                                      "* * * * monday",
                                      "0 0 30 2 *",
                                      "0 0 L * *",
                                      "@reboot",
                                      "@every",
                                      "@every 0s",
                                      "@every 5",
                                      "@every 1m5",
                                      "@every 500ms",
                                      "@every 9999999h"};
    struct schedule s;
    for (size_t i = 0; i < array_len(bad); i++)
        if (schedule_parse(bad[i], NULL, &s, NULL) != -EINVAL) fail_msg("taken: %s", bad[i]);
}

static void test_summer_time(void **) {
    const char *berlin = "Europe/Berlin";
    moments("30 2 * * *", berlin, "2025-03-29 00:00", "2025-03-29 02:30:00 +0100",
            "2025-03-30 03:00:00 +0200", "2025-03-31 02:30:00 +0200", NULL);
    moments("0,30 2,3 * * *", berlin, "2025-03-30 00:00", "2025-03-30 03:00", "2025-03-30 03:30",
            "2025-03-31 02:00", NULL);
    moments("0,30 2 * * *", berlin, "2025-10-25 12:00", "2025-10-26 02:00:00 +0200",
            "2025-10-26 02:30:00 +0200", "2025-10-27 02:00:00 +0100", NULL);
    moments("30 * * * *", berlin, "2025-03-30 00:00", "2025-03-30 01:30:00 +0100",
            "2025-03-30 03:30:00 +0200", NULL);
    moments("30 * * * *", berlin, "2025-10-26 00:00", "2025-10-26 02:30:00 +0200",
            "2025-10-26 02:30:00 +0100", "2025-10-26 03:30", NULL);
    /* A day that has no midnight; a jump of half an hour. */
    moments("@daily", "America/Santiago", "2025-09-06 12:00", "2025-09-07 01:00:00 -0300",
            "2025-09-08 00:00", NULL);
    moments("45 1 * * *", "Australia/Lord_Howe", "2025-04-05 00:00", "2025-04-06 01:45:00 +1100",
            "2025-04-07 01:45:00 +1030", NULL);
}

static const char *const zones[] = {"Europe/Berlin",    "Europe/Dublin", "America/New_York",
                                    "America/Santiago", "America/Nuuk",  "Australia/Lord_Howe",
                                    "Asia/Kathmandu",   "Asia/Gaza",     "Africa/Casablanca",
                                    "Africa/Cairo"};

static int32_t offset_by_libc(time_t t) {
    struct tm tm;
    assert_non_null(localtime_r(&t, &tm));
    return (int32_t) tm.tm_gmtoff;
}

static void test_zones_are_as_the_c_library_has_them(void **) {
    for (size_t i = 0; i < array_len(zones); i++) {
        const struct schedule s = parsed("@daily", zones[i]);
        assert_int_equal(setenv("TZ", zones[i], 1), 0);
        tzset();
        for (int64_t t = ZONE_FILE_FROM_S, until; t < utc("2100-01-01 00:00");) {
            int32_t offset_s = zone_offset(&s.zone, t, &until);
            assert_int_equal(offset_s, offset_by_libc(t));
            t += 20 * ZONE_DAY_S;
            if (t < until) continue;
            assert_int_equal(offset_s, offset_by_libc(until - 1));
            t = until;
        }
    }
}

/* Whatever the clocks do, each day has its one run. */
static void test_once_a_day(void **) {
    static const char *const texts[] = {"0 0 * * *", "45 1 * * *", "15 2 * * *"};
    for (size_t i = 0; i < array_len(zones) * array_len(texts); i++) {
        const struct schedule s = parsed(texts[i % array_len(texts)], zones[i / array_len(texts)]);
        assert_int_equal(
            schedule_count_runs_between(&s, utc("2027-01-10 12:07"), utc("2028-01-10 12:07"), 999),
            365);
    }
}

static void test_the_last_one(void **) {
    const struct schedule s = parsed("10,11 2 * * mon", "Europe/Berlin");
    int64_t from = utc("2027-01-01 00:00");
    assert_int_equal(schedule_last_run_between(&s, from, utc("2027-01-04 01:10") - 1), 0);
    assert_int_equal(schedule_last_run_between(&s, from, utc("2027-01-04 01:10")),
                     utc("2027-01-04 01:10"));
    assert_int_equal(
        schedule_last_run_between(&s, utc("2027-01-04 01:11"), utc("2027-01-05 00:00")), 0);
    assert_int_equal(schedule_last_run_between(&s, from, utc("2077-01-09 00:00")),
                     utc("2077-01-04 01:11"));
    assert_int_equal(schedule_last_run_between(&s, from, from - 5), 0);
    assert_int_equal(schedule_next(&s, ZONE_LAST_S), INT64_MAX);
}

/* Its clocks leave out New Year's Day for 50 years. They could do so up to the year 9999, and a scheduler would look that far. */
static void test_no_zone_makes_the_search_long(void **) {
    enum { CHANGES = 100, HALF_S = ZONE_DAY_S / 2 };
    int64_t untils[CHANGES];
    int32_t offsets[CHANGES];
    Orlop__Zone z = ORLOP__ZONE__INIT;
    struct schedule s;
    for (int i = 0; i < CHANGES; i++) {
        untils[i] = zone_date_to_epoch_days((struct zone_date){2030 + i / 2, i % 2 ? 7 : 1, 1}) *
                        ZONE_DAY_S +
                    HALF_S;
        offsets[i] = i % 2 ? HALF_S : -HALF_S;
    }
    z.until_unix_s = untils;
    z.offset_s = offsets;
    z.n_until_unix_s = z.n_offset_s = CHANGES;
    z.rule = (char *) "UTC0";
    assert_int_equal(schedule_parse("* * 1 1 *", &z, &s, NULL), 0);
    assert_int_equal(schedule_next(&s, utc("2029-06-01 00:00")), INT64_MAX);
    assert_int_equal(schedule_next(&s, utc("2040-06-01 00:00")), utc("2080-01-01 00:00"));
}

static void test_what_is_no_zone(void **) {
    static const char *const names[] = {
        "", "Europe", "Mars/Olympus", "../../../etc/passwd", "Europe/../UTC", "localtime"};
    Orlop__Zone *z;
    char *data;
    size_t len;
    for (size_t i = 0; i < array_len(names); i++)
        assert_int_equal(zone_file_load(names[i], &arena, &z, NULL), -EINVAL);
    assert_int_equal(
        fd_read_file(AT_FDCWD, "/usr/share/zoneinfo/Europe/Berlin", 1 << 20, &data, &len), 0);
    for (size_t cut = 0; cut < len; cut++) {
        Orlop__Zone one = ORLOP__ZONE__INIT;
        assert_int_equal(zone_file_parse((uint8_t *) data, cut, &arena, &one, NULL), -EINVAL);
    }
    mem_free(data);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fields),
        cmocka_unit_test(test_what_is_no_schedule),
        cmocka_unit_test(test_summer_time),
        cmocka_unit_test(test_zones_are_as_the_c_library_has_them),
        cmocka_unit_test(test_once_a_day),
        cmocka_unit_test(test_the_last_one),
        cmocka_unit_test(test_no_zone_makes_the_search_long),
        cmocka_unit_test(test_what_is_no_zone),
    };
    arena_init(&arena, 16 << 20);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_fini(&arena);
    return r;
}
