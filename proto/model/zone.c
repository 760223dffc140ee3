// SPDX-License-Identifier: Apache-2.0
#include "zone.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { HOUR_S = 3600, OFFSET_MAX_S = 16 * HOUR_S, CHANGE_HOURS_MAX = 167, RULE_MAX = 100 };

/* --- the calendar ---------------------------------------------------------------------------- */

static int64_t leap_days_before(int64_t year) {
    return (year - 1) / 4 - (year - 1) / 100 + (year - 1) / 400;
}

int64_t zone_date_to_epoch_days(struct zone_date d) {
    static const int before[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
    int64_t leaps = leap_days_before(d.year + (d.month > 2)) - leap_days_before(1970);
    return (int64_t) (d.year - 1970) * 365 + leaps + before[d.month - 1] + d.day - 1;
}

struct zone_date zone_date(int64_t days) {
    struct zone_date d = {1969 + (int) (days / 366), 1, 1};
    while (zone_date_to_epoch_days((struct zone_date){d.year + 1, 1, 1}) <= days) d.year++;
    while (zone_date_to_epoch_days((struct zone_date){d.year, d.month + 1, 1}) <= days) d.month++;
    d.day += (int) (days - zone_date_to_epoch_days(d));
    return d;
}

/* --- the rule: "CET-1CEST,M3.5.0,M10.5.0/3" -------------------------------------------------- */

static bool consume_char(const char **p, char c) {
    return **p == c && *(*p)++;
}

static bool parse_number(const char **p, int least, int most, int *ret) {
    size_t len = strspn(*p, "0123456789");
    if (!len || len > 3) return false;
    for (*ret = 0; len--; (*p)++) *ret = *ret * 10 + (**p - '0');
    return *ret >= least && *ret <= most;
}

static bool skip_abbreviation(const char **p) {
    if (consume_char(p, '<')) {
        *p += strcspn(*p, ">");
        return consume_char(p, '>');
    }
    size_t len = strspn(*p, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
    *p += len;
    return len >= 3;
}

/* [+-]h[:m[:s]] */
static bool parse_time_of_day(const char **p, int32_t *ret) {
    int sign = consume_char(p, '-') ? -1 : 1, h, m = 0, s = 0;
    if (sign > 0) (void) consume_char(p, '+');
    if (!parse_number(p, 0, CHANGE_HOURS_MAX, &h)) return false;
    if (consume_char(p, ':') &&
        (!parse_number(p, 0, 59, &m) || (consume_char(p, ':') && !parse_number(p, 0, 59, &s))))
        return false;
    *ret = sign * (h * HOUR_S + m * 60 + s);
    return true;
}

static bool is_valid_utc_offset(int32_t s) {
    return s >= -OFFSET_MAX_S && s <= OFFSET_MAX_S;
}

static bool parse_offset(const char **p, int32_t *ret) {
    int32_t west;
    if (!parse_time_of_day(p, &west)) return false;
    *ret = -west;
    return is_valid_utc_offset(west);
}

/* Parses ",Mm.w.d[/time]". No current zone uses POSIX's day-of-year forms. */
static bool parse_transition(const char **p, struct zone_change *ret) {
    ret->at_s = 2 * HOUR_S;
    return consume_char(p, ',') && consume_char(p, 'M') && parse_number(p, 1, 12, &ret->month) &&
           consume_char(p, '.') && parse_number(p, 1, 5, &ret->week) && consume_char(p, '.') &&
           parse_number(p, 0, 6, &ret->weekday) &&
           (!consume_char(p, '/') || parse_time_of_day(p, &ret->at_s));
}

static bool parse_rule(const char *p, struct zone *z) {
    if (strlen(p) > RULE_MAX || !skip_abbreviation(&p) || !parse_offset(&p, &z->winter_s))
        return false;
    if (!*p) return true;
    z->has_summer = true;
    z->summer_s = z->winter_s + HOUR_S;
    if (!skip_abbreviation(&p) || (*p != ',' && !parse_offset(&p, &z->summer_s))) return false;
    return parse_transition(&p, &z->begin) && parse_transition(&p, &z->end) && !*p &&
           z->begin.month != z->end.month;
}

static bool has_valid_transitions(const Orlop__Zone *def) {
    if (def->n_until_unix_s != def->n_offset_s || def->n_offset_s > ZONE_CHANGES_MAX) return false;
    for (size_t i = 0; i < def->n_offset_s; i++)
        if (!is_valid_utc_offset(def->offset_s[i]) || def->until_unix_s[i] > ZONE_LAST_S ||
            def->until_unix_s[i] <= (i ? def->until_unix_s[i - 1] : 0))
            return false;
    return true;
}

int zone_parse(const Orlop__Zone *def, struct zone *ret, struct err *err) {
    struct zone z = {.def = def};
    if (def && (strlen(def->name) > ZONE_NAME_MAX || !has_valid_transitions(def) ||
                !parse_rule(def->rule, &z)))
        return err_say(err, -EINVAL, "the rules of time zone %.64s are not understood", def->name);
    *ret = z;
    return 0;
}

/* --- offsets ---------------------------------------------------------------------------------- */

static int64_t transition_time(const struct zone_change *c, int year, int32_t offset_before) {
    int64_t first = zone_date_to_epoch_days((struct zone_date){year, c->month, 1});
    int64_t day = first + (c->weekday - zone_weekday(first) + 7) % 7 + (int64_t) 7 * (c->week - 1);
    if (day >= zone_date_to_epoch_days((struct zone_date){year, c->month + 1, 1})) day -= 7;
    return day * ZONE_DAY_S + c->at_s - offset_before;
}

/* Daylight saving time applies if the next transition ends it. */
static int32_t offset_by_dst_rule(const struct zone *z, int64_t t, int64_t *until) {
    int32_t offset_s = z->winter_s;
    int now = zone_date(zone_floor(t, ZONE_DAY_S)).year;
    for (int year = now - 1; year <= now + 2; year++) {
        int64_t begin = transition_time(&z->begin, year, z->winter_s);
        int64_t end = transition_time(&z->end, year, z->summer_s);
        if (begin > t && begin < *until) *until = begin, offset_s = z->winter_s;
        if (end > t && end < *until) *until = end, offset_s = z->summer_s;
    }
    return offset_s;
}

int32_t zone_offset(const struct zone *z, int64_t t, int64_t *ret_until) {
    int64_t until = INT64_MAX;
    size_t i = 0, n = z->def ? z->def->n_offset_s : 0;
    for (size_t end = n; i < end;) { /* the first change after T */
        size_t middle = i + (end - i) / 2;
        if (z->def->until_unix_s[middle] <= t)
            i = middle + 1;
        else
            end = middle;
    }
    if (i < n) until = z->def->until_unix_s[i];
    int32_t offset_s = i < n           ? z->def->offset_s[i]
                       : z->has_summer ? offset_by_dst_rule(z, t, &until)
                                       : z->winter_s;
    if (ret_until) *ret_until = until;
    return offset_s;
}

const char *zone_format(const struct zone *z, int64_t t, char buf[static ZONE_TEXT_MAX]) {
    int32_t offset_s = zone_offset(z, t, NULL);
    int64_t days = zone_floor(t + offset_s, ZONE_DAY_S);
    int s = (int) (t + offset_s - days * ZONE_DAY_S),
        minutes = offset_s / (offset_s < 0 ? -60 : 60);
    struct zone_date d = zone_date(days);
    ensure(snprintf(buf, ZONE_TEXT_MAX, "%04d-%02d-%02d %02d:%02d:%02d %c%02d%02d", d.year, d.month,
                    d.day, s / HOUR_S, s / 60 % 60, s % 60, offset_s < 0 ? '-' : '+', minutes / 60,
                    minutes % 60) > 0);
    return buf;
}
