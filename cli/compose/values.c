// SPDX-License-Identifier: Apache-2.0
/* Durations, sizes, booleans, integers, modes. */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/timespan.h"
#include "schema.h"

/* ---- durations ---- */

struct cf_node *cf_canon_duration(struct compose_project *c, const struct cf_node *n,
                                  const struct cf_key *k) {
    (void) k;
    int64_t ns;
    struct err err = {0};
    if (timespan_parse(n->s, &ns, &err) < 0) {
        cf_issue(c, n, "duration", "invalid duration \"%.60s\": %s; write for example 1m30s", n->s,
                 err.text);
        return NULL;
    }
    struct cf_node *v = cf_new_int(c, ns, n);
    v->unit = CF_UNIT_NS;
    return v;
}

/* ---- sizes ---- */

const char *cf_parse_size(const char *s, int64_t *ret) {
    static const char letters[] = "kmgtp";
    const char *p = s;
    char number[40];
    double v;
    p += strspn(p, "0123456789.");
    if (p == s || (size_t) (p - s) >= sizeof number) return "no number at its start";
    memcpy(number, s, (size_t) (p - s));
    number[p - s] = '\0';
    if (!cf_parse_number(number, &v)) return "no number at its start";
    if (*p == ' ') p++;
    if (*p && strcasecmp(p, "b") != 0) {
        const char *letter = strchr(letters, tolower((unsigned char) *p));
        if (!letter ||
            !(p[1] == '\0' || strcasecmp(p + 1, "b") == 0 || strcasecmp(p + 1, "ib") == 0))
            return "invalid suffix";
        for (const char *l = letters; l <= letter; l++) v *= 1024;
    }
    if (v >= 9.2e18) return "out of range";
    *ret = (int64_t) v;
    return NULL;
}

static struct cf_node *bytes(struct compose_project *c, int64_t v, const struct cf_node *at) {
    struct cf_node *n = cf_new_int(c, v, at);
    n->unit = CF_UNIT_BYTES;
    return n;
}

struct cf_node *cf_canon_size(struct compose_project *c, const struct cf_node *n,
                              const struct cf_key *k) {
    int64_t v = 0;
    const char *wrong = NULL, *text = cf_scalar_text(c, n);
    bool swap = str_eq(k->name, "memswap_limit");
    if (swap && str_eq(text, "-1")) return cf_new_int(c, -1, n);
    if (n->kind == CF_STR)
        wrong = cf_parse_size(n->s, &v);
    else if (cf_number(n) < 0 || cf_number(n) >= 9.2e18)
        wrong = "out of range";
    else
        v = n->kind == CF_INT ? cf_int(n) : (int64_t) n->f;
    if (!wrong && !v && strpbrk(text, "123456789"))
        cf_warn(c, n, "size", "less than a byte counts as 0: \"%.60s\"", text);
    if (!wrong) return bytes(c, v, n);
    cf_issue(c, n, n->kind == CF_STR ? "size" : "schema-type",
             "invalid size \"%.60s\": %s; write for example 512m", text, wrong);
    return NULL;
}

/* ---- booleans and numbers ---- */

bool cf_parse_bool(const char *s, bool *ret) {
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on", "n", "y"};
    for (size_t i = 0; i < array_len(words); i++)
        if (strcasecmp(s, words[i]) == 0) {
            *ret = i % 2;
            return true;
        }
    return false;
}

struct cf_node *cf_canon_bool(struct compose_project *c, const struct cf_node *n,
                              const struct cf_key *k) {
    (void) k;
    bool b = n->kind == CF_BOOL && n->b;
    if (n->kind == CF_STR && !cf_parse_bool(n->s, &b)) {
        cf_issue(c, n, "cast", "invalid boolean: \"%.60s\"; use true or false", n->s);
        return NULL;
    }
    return cf_new_bool(c, b, n);
}

bool cf_parse_int(const char *s, int64_t *ret) {
    bool negative = *s == '-';
    uint64_t v;
    if (*s == '-' || *s == '+') s++;
    if (str_to_u64(s, (uint64_t) INT64_MAX, &v) < 0) return false;
    *ret = negative ? -(int64_t) v : (int64_t) v;
    return true;
}

static bool in_range(struct compose_project *c, const struct cf_node *n, const struct cf_key *k,
                     double v) {
    if (!k->min && !k->max) return true;
    if (v < (double) k->min)
        cf_issue(c, n, "range", "must be greater than or equal to %lld", (long long) k->min);
    else if (v > (double) k->max)
        cf_issue(c, n, "range", "must be less than or equal to %lld", (long long) k->max);
    return v >= (double) k->min && v <= (double) k->max;
}

struct cf_node *cf_canon_int(struct compose_project *c, const struct cf_node *n,
                             const struct cf_key *k) {
    int64_t v = 0;
    if (n->kind == CF_STR && !cf_parse_int(n->s, &v)) {
        cf_issue(c, n, "cast", "%s must be an integer, not \"%.60s\"", k->name, n->s);
        return NULL;
    }
    if (n->kind == CF_FLOAT) {
        if (n->f < -9.2e18 || n->f > 9.2e18 || floor(n->f) < n->f) {
            cf_issue(c, n, "range", "%s must be an integer", k->name);
            return NULL;
        }
        v = (int64_t) n->f;
    }
    if (n->kind == CF_INT) {
        v = cf_int(n);
        if (n->u > (uint64_t) INT64_MAX) {
            cf_issue(c, n, "range", "%s is out of range", k->name);
            return NULL;
        }
    }
    return in_range(c, n, k, (double) v) ? cf_new_int(c, v, n) : NULL;
}

struct cf_node *cf_canon_number(struct compose_project *c, const struct cf_node *n,
                                const struct cf_key *k) {
    double v = 0;
    if (n->kind == CF_INT)
        return in_range(c, n, k, cf_number(n)) ? cf_new_int(c, cf_int(n), n) : NULL;
    if (n->kind == CF_STR && !cf_parse_number(n->s, &v)) {
        cf_issue(c, n, "cast", "%s must be a number, not \"%.60s\"", k->name, n->s);
        return NULL;
    }
    if (n->kind == CF_FLOAT) v = n->f;
    if (!in_range(c, n, k, v)) return NULL;
    struct cf_node *f = cf_new(c, CF_FLOAT, n);
    f->f = v;
    return f;
}

/* A string is octal, a number is what it is (YAML has read 0440 as octal already). */
/* "440" where 0440 was meant is 0670. With an 8 or a 9 nothing else can have been meant. */
static void look_at_decimal(struct compose_project *c, const struct cf_node *n) {
    const char *text = cf_scalar_text(c, n);
    if (n->kind == CF_INT && n->decimal && n->u > 7 && !strpbrk(text, "89"))
        cf_warn(c, n, "mode", "%s is a decimal number and means 0%llo: for mode 0%s write the 0",
                text, (unsigned long long) n->u, text);
}

struct cf_node *cf_canon_mode(struct compose_project *c, const struct cf_node *n,
                              const struct cf_key *k) {
    uint64_t v = n->kind == CF_INT && !n->negative ? n->u : UINT64_MAX;
    if (n->kind == CF_STR && *n->s && strlen(n->s) <= 8 &&
        strspn(n->s, "01234567") == strlen(n->s)) {
        v = 0;
        for (const char *p = n->s; *p; p++) v = v * 8 + (uint64_t) (*p - '0');
    }
    if (v > 07777777) {
        const char *text = cf_scalar_text(c, n);
        cf_issue(c, n, "cast", "invalid %s \"%.60s\": invalid syntax, expected an octal number",
                 k->name, text ? text : "");
        return NULL;
    }
    look_at_decimal(c, n);
    struct cf_node *m = cf_new_int(c, (int64_t) v, n);
    m->unit = CF_UNIT_MODE;
    return m;
}
