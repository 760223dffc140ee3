// SPDX-License-Identifier: Apache-2.0
#include "schedule.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { FIELDS = 5, EVERY_MAX_S = 366 * ZONE_DAY_S, ALL_HOURS = (1 << 24) - 1 };
enum { HORIZON_S = 41 * 366 * ZONE_DAY_S }; /* each date falls on each weekday in 40 years */

/* --- parsing ---------------------------------------------------------------------------------- */

static const struct field {
    const char *what;
    int least, most;
    const char *names; /* three letters each, from LEAST on */
} fields[FIELDS] = {
    {"minute", 0, 59, ""},
    {"hour", 0, 23, ""},
    {"day of the month", 1, 31, ""},
    {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {"day of the week", 0, 7, "sunmontuewedthufrisat"},
};

static bool parse_number(const char **p, int most, int *ret) {
    size_t len = strspn(*p, "0123456789");
    if (!len || len > 8) return false;
    for (*ret = 0; len--; (*p)++) *ret = *ret * 10 + (**p - '0');
    return *ret <= most;
}

static bool parse_value(const struct field *f, const char **p, int *ret) {
    for (size_t i = 0; f->names[3 * i]; i++) {
        if (strncasecmp(*p, f->names + 3 * i, 3) != 0) continue;
        *p += 3;
        *ret = f->least + (int) i;
        return true;
    }
    return parse_number(p, f->most, ret) && *ret >= f->least;
}

/* "*", "5", "1-5", each with "/STEP" or without. */
static bool parse_item(const struct field *f, const char **p, uint64_t *bits) {
    int from = f->least, to = f->most, step = 1;
    bool is_week = f->most == 7;
    if (**p == '*') {
        (*p)++;
    } else if (!parse_value(f, p, &from)) {
        return false;
    } else if (**p == '-') {
        (*p)++;
        if (!parse_value(f, p, &to)) return false;
        if (is_week && from && !to) to = 7; /* "fri-sun" */
    } else if (**p != '/') {
        to = from;
    }
    if (**p == '/') {
        (*p)++;
        if (!parse_number(p, f->most + 1, &step) || !step) return false;
    }
    for (int i = from; i <= to; i += step) *bits |= UINT64_C(1) << (is_week ? i % 7 : i);
    return from <= to;
}

static int field(const struct field *f, const char *text, uint64_t *ret, struct err *err) {
    for (const char *p = text; parse_item(f, &p, ret); p++) {
        if (!*p) return 0;
        if (*p != ',') break;
    }
    return err_say(err, -EINVAL,
                   "\"%.40s\" is not a valid %s: use *, a number from %d to %d%s, an ascending "
                   "range like 1-5, a step like */2 (at most %d), or a list of these",
                   text, f->what, f->least, f->most,
                   *f->names ? " or the first three letters of its name" : "", f->most + 1);
}

static bool has_possible_date(const struct schedule *s) {
    static const int longest[] = {0, 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    for (int month = 1; month <= 12; month++)
        if (s->months >> month & 1 && s->days & ((UINT64_C(2) << longest[month]) - 1)) return true;
    return s->either_day;
}

static int parse_cron_expression(const char *text, struct schedule *s, struct err *err) {
    char copy[SCHEDULE_TEXT_MAX + 1], *words[FIELDS], *save;
    uint64_t *const bits[FIELDS] = {&s->minutes, &s->hours, &s->days, &s->months, &s->weekdays};
    size_t n = 0;
    snprintf(copy, sizeof copy, "%s", text);
    for (char *w = strtok_r(copy, " \t", &save); w; w = strtok_r(NULL, " \t", &save), n++)
        if (n < FIELDS) words[n] = w;
    if (n != FIELDS)
        return err_say(
            err, -EINVAL,
            "a schedule has five fields, not %zu: minute, hour, day of the month, month, "
            "day of the week",
            n);
    for (size_t i = 0; i < FIELDS; i++) {
        int r = field(&fields[i], words[i], bits[i], err);
        if (r < 0) return r;
    }
    s->either_day = *words[2] != '*' && *words[4] != '*';
    return has_possible_date(s)
               ? 0
               : err_say(err, -EINVAL, "the schedule never runs: none of its months has that day");
}

/* "1h30m" */
static int parse_every(const char *p, struct schedule *s, struct err *err) {
    int n;
    const char *rest = p += strspn(p, " \t");
    while (parse_number(&p, EVERY_MAX_S, &n) && *p && strchr("hms", *p)) {
        s->every_s += (int64_t) n * (*p == 'h' ? 3600 : *p == 'm' ? 60 : 1);
        rest = ++p;
    }
    if (!*rest && s->every_s && s->every_s <= EVERY_MAX_S) return 0;
    return err_say(
        err, -EINVAL,
        "@every takes a duration from one second to one year, such as 30s, 10m or 1h30m");
}

static int parse_at_keyword(const char *text, struct schedule *s, struct err *err) {
    static const char *const words[][2] = {{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
                                           {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
                                           {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
                                           {"@annually", "0 0 1 1 *"}};
    if (str_starts(text, "@every")) return parse_every(text + strlen("@every"), s, err);
    for (size_t i = 0; i < array_len(words); i++)
        if (str_eq(text, words[i][0])) return parse_cron_expression(words[i][1], s, err);
    return err_say(
        err, -EINVAL,
        "unknown schedule %.40s: use @hourly, @daily, @weekly, @monthly, @yearly or @every TIME",
        text);
}

int schedule_parse(const char *text, const Orlop__Zone *zone, struct schedule *ret,
                   struct err *err) {
    struct schedule s = {0};
    if (strlen(text) > SCHEDULE_TEXT_MAX)
        return err_say(err, -EINVAL, "a schedule has at most %d characters", SCHEDULE_TEXT_MAX);
    int r = *text == '@' ? parse_at_keyword(text, &s, err) : parse_cron_expression(text, &s, err);
    if (!r) r = zone_parse(zone, &s.zone, err);
    if (!r) *ret = s;
    return r;
}

/* --- trigger times ---------------------------------------------------------------------------- */

static bool day_matches(const struct schedule *s, int day, int weekday) {
    bool by_month = s->days >> day & 1, by_week = s->weekdays >> weekday & 1;
    return s->either_day ? by_month || by_week : by_month && by_week;
}

/* The first matching minute of a day at or after FROM, or -1. */
static int first_matching_minute(const struct schedule *s, int from) {
    for (int hour = from / 60; hour < 24; hour++) {
        uint64_t minutes = hour == from / 60 ? s->minutes >> from % 60 << from % 60 : s->minutes;
        if (s->hours >> hour & 1 && minutes) return hour * 60 + __builtin_ctzll(minutes);
    }
    return -1;
}

/* The first matching local time at or after SHOWN, ignoring offset changes. May return BEFORE if
 * there is no earlier match. */
static int64_t next_local_time(const struct schedule *s, int64_t shown, int64_t before) {
    int64_t minute = zone_floor(shown + 59, 60), days = zone_floor(minute, ZONE_DAY_S / 60);
    int from = (int) (minute - days * (ZONE_DAY_S / 60));
    for (; days * ZONE_DAY_S < before; from = 0) {
        struct zone_date d = zone_date(days);
        int64_t end = zone_date_to_epoch_days((struct zone_date){d.year, d.month + 1, 1});
        for (; s->months >> d.month & 1 && days < end; days++, d.day++, from = 0) {
            int at =
                day_matches(s, d.day, zone_weekday(days)) ? first_matching_minute(s, from) : -1;
            if (at >= 0) return days * ZONE_DAY_S + (int64_t) at * 60;
        }
        days = end;
    }
    return before;
}

/* Whether T's local time already occurred before the clocks were set back. */
static bool is_repeated_local_time(const struct zone *z, int64_t t, int32_t offset_s) {
    int32_t before = zone_offset(z, t - ZONE_DAY_S, NULL);
    return before > offset_s && zone_offset(z, t - (before - offset_s), NULL) == before;
}

/* A tenant supplies its own zone, whose transitions could skip every match. So each interval
 * between transitions is searched once, up to a horizon. */
static int64_t next_cron_time_in_zone(const struct schedule *s, int64_t after) {
    bool even = s->hours == ALL_HOURS;
    int64_t last = after < ZONE_LAST_S - HORIZON_S ? after + HORIZON_S : ZONE_LAST_S;
    for (int64_t t = after; t <= last;) { /* one interval of constant offset at a time */
        int64_t until;
        int32_t offset_s = zone_offset(&s->zone, t, &until);
        if (until > last) until = last + 1;
        int64_t from = (t > after ? t : after + 1) + offset_s;
        int64_t shown = next_local_time(s, from, until + ZONE_DAY_S); /* more than any offset */
        int64_t at = shown - offset_s;
        if (at < until && (even || !is_repeated_local_time(&s->zone, at, offset_s))) return at;
        if (at >= until && !even && shown < until + zone_offset(&s->zone, until, NULL))
            return until; /* the transition skips the matching time */
        t = at < until ? at + 1 : until;
    }
    return INT64_MAX;
}

int64_t schedule_next(const struct schedule *s, int64_t t) {
    int64_t at = s->every_s ? (t / s->every_s + 1) * s->every_s : next_cron_time_in_zone(s, t);
    return at <= ZONE_LAST_S ? at : INT64_MAX;
}

int64_t schedule_last_run_between(const struct schedule *s, int64_t from, int64_t to) {
    int64_t last = schedule_next(s, from);
    if (last > to) return 0;
    while (last < to) { /* binary search in [LAST, TO] */
        int64_t middle = last + (to - last) / 2, next = schedule_next(s, middle);
        if (next <= to)
            last = next;
        else
            to = middle;
    }
    return last;
}

uint32_t schedule_count_runs_between(const struct schedule *s, int64_t from, int64_t to,
                                     uint32_t most) {
    uint32_t n = 0;
    while (n < most && (from = schedule_next(s, from)) < to) n++;
    return n;
}
