// SPDX-License-Identifier: Apache-2.0
#include "proto/base/timestamp.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"

static const char *format_tm(const struct tm *tm, const char *format,
                             char buf[static TIMESTAMP_MAX]) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* strftime has no arguments to check */
    if (!tm || !strftime(buf, TIMESTAMP_MAX, format, tm)) *buf = 0;
#pragma GCC diagnostic pop
    return buf;
}

const char *timestamp_utc(int64_t unix_s, const char *format, char buf[static TIMESTAMP_MAX]) {
    return format_tm(gmtime_r(&(time_t){unix_s}, &(struct tm){0}), format, buf);
}

const char *timestamp_local(int64_t unix_s, const char *format, char buf[static TIMESTAMP_MAX]) {
    return format_tm(localtime_r(&(time_t){unix_s}, &(struct tm){0}), format, buf);
}

const char *timestamp_precise(struct timespec t, int digits, char buf[static TIMESTAMP_MAX]) {
    if (!digits) return timestamp_utc(t.tv_sec, TIMESTAMP_RFC3339, buf);
    const size_t n = strlen(timestamp_utc(t.tv_sec, "%Y-%m-%dT%H:%M:%S", buf));
    for (int i = digits; i < 9; i++) t.tv_nsec /= 10;
    snprintf(buf + n, TIMESTAMP_MAX - n, ".%0*ldZ", digits, t.tv_nsec);
    return buf;
}

/* Advances *S over text that has the SHAPE of FORMAT. Alone, strptime accepts spaces and short numbers. */
static bool take_time_fields(const char **s, const char *shape, const char *format, struct tm *tm) {
    const size_t n = strlen(shape);
    for (size_t i = 0; i < n; i++)
        if (shape[i] == '0' ? !isdigit((unsigned char) (*s)[i]) : (*s)[i] != shape[i]) return false;
    if (strptime(*s, format, tm) != *s + n) return false;
    *s += n;
    return true;
}

static long take_nanoseconds(const char **s) {
    long ns = 0, scale = 100000000;
    if (**s != '.' || !isdigit((unsigned char) (*s)[1])) return 0;
    for (++*s; isdigit((unsigned char) **s); ++*s, scale /= 10) ns += (**s - '0') * scale;
    return ns;
}

/* "Z" or "+02:00". The %z of strptime differs between glibc and macOS. */
static bool parse_utc_offset(const char *s, int *ret_east_s) {
    struct tm zone = {0};
    const char sign = *s++;
    const bool is_valid =
        sign == 'Z' || sign == 'z' ||
        ((sign == '+' || sign == '-') && take_time_fields(&s, "00:00", "%H:%M", &zone));
    *ret_east_s = (zone.tm_hour * 60 + zone.tm_min) * (sign == '-' ? -60 : 60);
    return is_valid && !*s;
}

int timestamp_parse(const char *text, enum timestamp_syntax syntax, struct timespec *ret) {
    const bool is_typed = syntax == TIMESTAMP_TYPED;
    struct tm tm = {0};
    if (!take_time_fields(&text, "0000-00-00", TIMESTAMP_DATE, &tm)) return -EINVAL;

    /* timegm would turn February 30 into a day of March. */
    struct tm normalized = tm;
    (void) timegm(&normalized);
    if (normalized.tm_mday != tm.tm_mday) return -EINVAL;

    bool has_seconds = false;
    if (*text == 'T' || (is_typed && (*text == 't' || *text == ' '))) {
        text++;
        if (!take_time_fields(&text, "00:00", "%H:%M", &tm)) return -EINVAL;
        has_seconds = take_time_fields(&text, ":00", ":%S", &tm);
    }
    const long ns = has_seconds ? take_nanoseconds(&text) : 0;
    if (tm.tm_sec > 60 || (!has_seconds && !is_typed)) return -EINVAL;

    int east_s = 0;
    const bool is_local = is_typed && !*text;
    if (!is_local && !parse_utc_offset(text, &east_s)) return -EINVAL;
    tm.tm_isdst = -1;
    *ret = (struct timespec){is_local ? mktime(&tm) : timegm(&tm) - east_s, ns};
    return 0;
}

int timestamp_parse_ms(const char *text, int64_t *ret_unix_ms) {
    struct timespec t;
    if (!text || timestamp_parse(text, TIMESTAMP_COMPLETE, &t) < 0) return -EINVAL;
    *ret_unix_ms = (int64_t) t.tv_sec * 1000 + t.tv_nsec / 1000000;
    return 0;
}
