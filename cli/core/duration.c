// SPDX-License-Identifier: Apache-2.0
#include "duration.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "proto/base/str.h"
#include "proto/base/timespan.h"

static const int64_t SECOND = 1000000000;
static const int64_t MOST = (int64_t) 100 * 365 * 86400; /* seconds */

/* Digits, with an optional fraction. */
static bool is_plain_number(const char *s) {
    const size_t n = strspn(s, "0123456789.");
    return n > 0 && !s[n] && s[n - 1] != '.';
}

/* A plain number means seconds. */
static int parse_unsigned_span(const char *s, int64_t *ret_ns) {
    char with_unit[64];
    if (*s < '0' || *s > '9') return -EINVAL;
    if (!is_plain_number(s)) return timespan_parse(s, ret_ns, NULL);
    if ((size_t) snprintf(with_unit, sizeof with_unit, "%ss", s) >= sizeof with_unit)
        return -EINVAL;
    return timespan_parse(with_unit, ret_ns, NULL);
}

int duration_parse(const char *s, int64_t *ret_ns) {
    int64_t ns;
    const int r = parse_unsigned_span(s, &ns);
    if (r < 0) return r;
    if (ns > MOST * SECOND) return -ERANGE;
    *ret_ns = ns;
    return 0;
}

int duration_parse_seconds(const char *s, uint32_t max, uint32_t *ret) {
    const int64_t second_ns = 1000000000;
    int64_t ns;
    if (str_to_u32(s, max, ret) == 0) return 0;
    int r = duration_parse(s, &ns);
    if (r < 0) return r;
    const int64_t seconds = (ns + second_ns - 1) / second_ns;
    if (seconds > max) return -ERANGE;
    *ret = (uint32_t) seconds;
    return 0;
}

int duration_parse_time(const char *s, int64_t now_ns, int64_t *ret_ns) {
    struct timespec t;
    if (timestamp_parse(s, TIMESTAMP_TYPED, &t) == 0) {
        const int64_t largest_zone_offset = 24 * 3600;
        if (t.tv_sec < -largest_zone_offset || t.tv_sec > MOST * 2) return -EINVAL;
        *ret_ns = t.tv_sec * SECOND + t.tv_nsec;
        return 0;
    }

    /* A number this large is Unix time, not 31 years ago. */
    int64_t ns, before;
    if (is_plain_number(s) && parse_unsigned_span(s, &ns) == 0 && ns >= 1000000000 * SECOND) {
        if (ns > MOST * 2 * SECOND) return -EINVAL;
        *ret_ns = ns;
        return 0;
    }

    int r = duration_parse(s, &before);
    if (r < 0) return r;
    *ret_ns = before < now_ns ? now_ns - before : 0;
    return 0;
}

const char *duration_text(int64_t ms, char buf[static DURATION_TEXT_MAX]) {
    int64_t s = ms > 0 ? ms / 1000 : 0;
    int64_t n = s < 120 ? s : s < 7200 ? s / 60 : s < 172800 ? s / 3600 : s / 86400;
    const char *unit = s < 120 ? "second" : s < 7200 ? "minute" : s < 172800 ? "hour" : "day";
    snprintf(buf, DURATION_TEXT_MAX, "%lld %s%s", (long long) n, unit, n == 1 ? "" : "s");
    return buf;
}

const char *duration_stamp(int64_t unix_ns, char buf[static DURATION_STAMP_MAX]) {
    return timestamp_of_ns(unix_ns, 9, buf);
}

const char *duration_exact(uint64_t ms, char buf[static DURATION_TEXT_MAX]) {
    unsigned long long s = ms / 1000 + (ms % 1000 != 0);
    if (s < 60)
        snprintf(buf, DURATION_TEXT_MAX, "%llus", s);
    else if (s < 3600)
        snprintf(buf, DURATION_TEXT_MAX, "%llum%llus", s / 60, s % 60);
    else
        snprintf(buf, DURATION_TEXT_MAX, "%lluh%llum%llus", s / 3600, s / 60 % 60, s % 60);
    return buf;
}
