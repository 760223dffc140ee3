// SPDX-License-Identifier: Apache-2.0
/* Cron schedules: five fields, shortcuts such as @hourly, and "@every 90s", counted from the Unix epoch.
 * A time skipped by daylight saving runs right after the jump, and a repeated time runs only the first time. A
 * schedule that covers every hour keeps its even spacing. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_SCHEDULE_H
#define ORLOP_PROTO_MODEL_SCHEDULE_H

#include "zone.h"

enum {
    SCHEDULE_TEXT_MAX = 200,
    SCHEDULE_KEEP = 3,
    SCHEDULE_KEEP_MAX = 100,
    SCHEDULE_SNAPSHOTS_MAX = 1000, /* maximum retention count */
    SCHEDULE_TENANT_EVERY_S = 60,  /* minimum: each run writes to the shared Raft log */
};

struct schedule {
    int64_t every_s;                                 /* if not 0, the other fields are unused */
    uint64_t minutes, hours, days, months, weekdays; /* a bit for each number */
    bool either_day; /* days and weekdays are both restricted: either may match */
    struct zone zone;
};

/* ZONE (NULL: UTC) is borrowed for as long as *RET is used. -EINVAL, also for a day that never comes. */
must_use int schedule_parse(const char *text, const Orlop__Zone *zone, struct schedule *ret,
                            struct err *err);
/* The first run time after T; INT64_MAX if there is none within 41 years and up to ZONE_LAST_S. */
int64_t schedule_next(const struct schedule *s, int64_t t);
/* The last run time in (FROM, TO], or 0. The cost does not grow with the interval. */
int64_t schedule_last_run_between(const struct schedule *s, int64_t from, int64_t to);
/* Counts the run times in (FROM, TO), up to MOST. */
uint32_t schedule_count_runs_between(const struct schedule *s, int64_t from, int64_t to,
                                     uint32_t most);

#endif
