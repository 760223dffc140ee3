// SPDX-License-Identifier: Apache-2.0
/* proto/zone.h - what the clocks of a time zone show; pure.
 *
 * Role     a manifest has its zone with it (Orlop__Zone), so that every scheduler comes to the same moments whatever
 *          files its machine has. Times are seconds since 1970, from 0 to ZONE_LAST_S.
 * Thread   [any].
 */
#ifndef ORLOP_PROTO_ZONE_H
#define ORLOP_PROTO_ZONE_H

#include <stdbool.h>

#include "manifest.pb-c.h"
#include "runtime/base/err.h"

enum { ZONE_DAY_S = 86400, ZONE_CHANGES_MAX = 512, ZONE_NAME_MAX = 64, ZONE_TEXT_MAX = 64 };
#define ZONE_LAST_S INT64_C(253402300799) /* the year 9999 */

/* The WEEKth WEEKDAY of MONTH (5: the last), at AT_S by the clocks as they were until then. */
struct zone_change {
    int month, week, weekday;
    int32_t at_s;
};

struct zone {
    const Orlop__Zone *def; /* borrowed; NULL: UTC */
    int32_t winter_s, summer_s;
    bool has_summer;
    struct zone_change begin, end; /* of the summer */
};

/* DEF may be NULL. -EINVAL. */
must_use int zone_parse(const Orlop__Zone *def, struct zone *ret, struct err *err);
/* How far its clocks are ahead of UTC at T. *RET_UNTIL (may be NULL): when that changes next; INT64_MAX: never. */
int32_t zone_offset(const struct zone *z, int64_t t, int64_t *ret_until);
/* "2027-03-28 03:00:00 +0200" */
const char *zone_format(const struct zone *z, int64_t t, char buf[static ZONE_TEXT_MAX]);

/* The calendar: days since 1970, and back. */
struct zone_date {
    int year, month, day;
};
int64_t zone_days(struct zone_date d); /* MONTH may be 13 */
struct zone_date zone_date(int64_t days);
static inline int zone_weekday(int64_t days) { /* 0: Sunday */
    return (int) (((days + 4) % 7 + 7) % 7);
}
static inline int64_t zone_floor(int64_t n, int64_t unit) {
    return n / unit - (n % unit < 0);
}

#endif
