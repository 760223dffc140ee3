// SPDX-License-Identifier: Apache-2.0
/* Time zone conversion. A manifest embeds its zone rules (Orlop__Zone), so all schedulers agree regardless of their
 * tzdata. Times are Unix seconds from 0 to ZONE_LAST_S. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_ZONE_H
#define ORLOP_PROTO_MODEL_ZONE_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"

enum { ZONE_DAY_S = 86400, ZONE_CHANGES_MAX = 512, ZONE_NAME_MAX = 64, ZONE_TEXT_MAX = 64 };
constexpr int64_t ZONE_LAST_S = 253402300799; /* the year 9999 */

/* A transition on the WEEKth WEEKDAY of MONTH (5: the last), at AT_S in the preceding local time. */
struct zone_change {
    int month, week, weekday;
    int32_t at_s;
};

struct zone {
    const Orlop__Zone *def;     /* borrowed; NULL: UTC */
    int32_t winter_s, summer_s; /* UTC offsets: standard and daylight saving time */
    bool has_summer;
    struct zone_change begin, end; /* of daylight saving time */
};

/* DEF may be NULL. -EINVAL. */
must_use int zone_parse(const Orlop__Zone *def, struct zone *ret, struct err *err);
/* Returns the UTC offset at T. *RET_UNTIL (optional) is the next transition, or INT64_MAX. */
int32_t zone_offset(const struct zone *z, int64_t t, int64_t *ret_until);
/* "2027-03-28 03:00:00 +0200" */
const char *zone_format(const struct zone *z, int64_t t, char buf[static ZONE_TEXT_MAX]);

/* The calendar: days since 1970, and back. */
struct zone_date {
    int year, month, day;
};
int64_t zone_date_to_epoch_days(struct zone_date d); /* MONTH may be 13 */
struct zone_date zone_date(int64_t days);
static inline int zone_weekday(int64_t days) { /* 0: Sunday */
    return (int) (((days + 4) % 7 + 7) % 7);
}
static inline int64_t zone_floor(int64_t n, int64_t unit) {
    return n / unit - (n % unit < 0);
}

#endif
