// SPDX-License-Identifier: Apache-2.0
/* proto/schedule.h - the moments at which a job is to run; pure.
 *
 * Role     cron's five fields, @hourly and its like, and "@every 90s", which counts from 1970. A time that the clocks leave
 *          out when summer begins is had at once after the jump, and one that they show twice the first time only; but a
 *          schedule that names every hour goes on evenly.
 * Thread   [any].
 * See      tests/unit/compose/test_schedule.c
 */
#ifndef ORLOP_PROTO_SCHEDULE_H
#define ORLOP_PROTO_SCHEDULE_H

#include "zone.h"

enum {
    SCHEDULE_TEXT_MAX = 200,
    SCHEDULE_KEEP = 3,
    SCHEDULE_KEEP_MAX = 100,
    SCHEDULE_SNAPSHOTS_MAX = 1000, /* where a number of them is kept */
    SCHEDULE_TENANT_EVERY_S = 60,  /* the least: each run is written to the log that all share */
};

struct schedule {
    int64_t every_s;                                 /* not 0: nothing else counts */
    uint64_t minutes, hours, days, months, weekdays; /* a bit for each number */
    bool either_day; /* both days and weekdays are named: one of them is enough */
    struct zone zone;
};

/* ZONE (NULL: UTC) is borrowed for as long as *RET is used. -EINVAL, also for a day that never comes. */
must_use int schedule_parse(const char *text, const Orlop__Zone *zone, struct schedule *ret,
                            struct err *err);
/* The first moment after T; INT64_MAX: there is none in 41 years, or up to ZONE_LAST_S. */
int64_t schedule_next(const struct schedule *s, int64_t t);
/* The last moment after FROM and up to TO; 0: there is none. It costs the same after a year as after an hour. */
int64_t schedule_last(const struct schedule *s, int64_t from, int64_t to);
/* How many there are after FROM and before TO, but no more than MOST. */
uint32_t schedule_count(const struct schedule *s, int64_t from, int64_t to, uint32_t most);

#endif
