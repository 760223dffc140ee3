// SPDX-License-Identifier: Apache-2.0
/* Parses and formats points in time. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_TIMESTAMP_H
#define ORLOP_PROTO_BASE_TIMESTAMP_H

#include <stdint.h>
#include <time.h>

#include "proto/base/err.h"

enum { TIMESTAMP_MAX = 48 };

#define TIMESTAMP_DATE "%Y-%m-%d"
#define TIMESTAMP_RFC3339 "%Y-%m-%dT%H:%M:%SZ"

/* FORMAT is that of strftime. They return BUF, which is empty if the time is out of range. */
const char *timestamp_utc(int64_t unix_s, const char *format, char buf[static TIMESTAMP_MAX]);
const char *timestamp_local(int64_t unix_s, const char *format, char buf[static TIMESTAMP_MAX]);

/* RFC 3339 in UTC, with 0 to 9 DIGITS of the fraction. Returns BUF. */
const char *timestamp_precise(struct timespec t, int digits, char buf[static TIMESTAMP_MAX]);
static inline const char *timestamp_of_ms(int64_t unix_ms, char buf[static TIMESTAMP_MAX]) {
    return timestamp_precise((struct timespec){unix_ms / 1000, unix_ms % 1000 * 1000000}, 3, buf);
}
static inline const char *timestamp_of_ns(int64_t unix_ns, int digits,
                                          char buf[static TIMESTAMP_MAX]) {
    return timestamp_precise((struct timespec){unix_ns / 1000000000, unix_ns % 1000000000}, digits,
                             buf);
}

enum timestamp_syntax {
    TIMESTAMP_COMPLETE, /* RFC 3339: "2026-01-02T15:04:05.5+02:00" */
    TIMESTAMP_TYPED, /* the time, the seconds or the zone (then local) may be missing; ' ' may replace 'T' */
};

/* -EINVAL, also for a day that does not exist. *RET is unchanged on failure. */
must_use int timestamp_parse(const char *text, enum timestamp_syntax syntax, struct timespec *ret);
/* The same for TIMESTAMP_COMPLETE, in milliseconds. TEXT may be NULL. */
must_use int timestamp_parse_ms(const char *text, int64_t *ret_unix_ms);

#endif
