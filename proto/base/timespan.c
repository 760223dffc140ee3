// SPDX-License-Identifier: Apache-2.0
#include "proto/base/timespan.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdckdint.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

static const struct {
    const char *name;
    uint64_t ns;
} timespan_units[] = {
    {"ns", 1},
    {"us", 1000},
    {"\xC2\xB5s", 1000}, /* the micro sign, and the Greek letter */
    {"\xCE\xBCs", 1000},
    {"ms", 1000000},
    {"s", 1000000000},
    {"m", 60000000000},
    {"h", 3600000000000},
    {"d", 86400000000000},
    {"w", 604800000000000},
};

static size_t match_timespan_unit(const char *s, uint64_t *ret_ns) {
    for (size_t i = 0; i < array_len(timespan_units); i++) {
        if (!str_starts(s, timespan_units[i].name)) continue;
        *ret_ns = timespan_units[i].ns;
        return strlen(timespan_units[i].name);
    }
    return 0;
}

/* Adds one term, such as "1.5h", to *TOTAL, and advances *S. */
static int add_timespan_term(const char **s, uint64_t *total, struct err *err) {
    const char *p = *s;
    uint64_t whole = 0, ns, v;
    double fraction = 0, scale = 1;
    size_t digits = 0;
    for (; isdigit((unsigned char) *p); p++, digits++)
        if (ckd_mul(&whole, whole, 10) || ckd_add(&whole, whole, (uint64_t) (*p - '0')))
            return err_say(err, -ERANGE, "out of range");
    if (*p == '.')
        for (p++; isdigit((unsigned char) *p); p++, digits++) {
            fraction = fraction * 10 + (*p - '0');
            scale *= 10;
        }
    if (!digits) return err_say(err, -EINVAL, "a number is missing");
    size_t len = match_timespan_unit(p, &ns);
    if (!len || isalpha((unsigned char) p[len]))
        return err_say(err, -EINVAL, "%s unit", *p ? "unknown" : "missing");
    if (ckd_mul(&v, whole, ns)) return err_say(err, -ERANGE, "out of range");
    if (isfinite(scale)) v += (uint64_t) (fraction * ((double) ns / scale));
    if (ckd_add(total, *total, v) || *total > (uint64_t) INT64_MAX)
        return err_say(err, -ERANGE, "out of range");
    *s = p + len;
    return 0;
}

int timespan_parse(const char *s, int64_t *ret_ns, struct err *err) {
    bool negative = *s == '-';
    if (*s == '-' || *s == '+') s++;
    uint64_t total = 0;
    if (str_eq(s, "0")) {
        *ret_ns = 0;
        return 0;
    }
    do {
        const int r = add_timespan_term(&s, &total, err);
        if (r < 0) return r;
    } while (*s);
    *ret_ns = negative ? -(int64_t) total : (int64_t) total;
    return 0;
}
