// SPDX-License-Identifier: Apache-2.0
/* Converts x-orlop.schedule with its related keys, and x-orlop.scale. */
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "manifest.h"
#include "proto/model/autoscale.h"
#include "proto/model/limits.h"
#include "proto/model/schedule.h"
#include "zone_file.h"

static const struct cf_node *replicas_of(const struct cf_node *service) {
    const struct cf_node *n = cf_get(cf_get(service, "deploy"), "replicas");
    return n ? n : cf_get(service, "scale");
}

/* Returns a value from 1 to MAX, or FALLBACK if KEY is absent or invalid. */
static uint32_t read_count(struct cf_manifest *m, const struct cf_node *map, const char *key,
                           uint32_t max, uint32_t fallback) {
    const struct cf_node *n = cf_get(map, key);
    if (n && !n->negative && n->u >= 1 && n->u <= max) return (uint32_t) n->u;
    if (n)
        cf_issue(m->c, n, "range", "%s must be a number from 1 to %u, not %lld", key, max,
                 (long long) cf_int(n));
    return fallback;
}

/* --- schedule -------------------------------------------------------------------------------- */

Orlop__Zone *cf_m_zone(struct cf_manifest *m, const struct cf_node *name) {
    Orlop__Zone *z = NULL;
    struct err err;
    int r = name && strcasecmp(name->s, "UTC") != 0 ? zone_file_load(name->s, m->a, &z, &err) : 0;
    if (r == -ENOMEM) cf_no_memory(m->c);
    if (r < 0) cf_issue(m->c, name, "value", "%s", err.text);
    return z;
}

/* Rewrites other schedulers' spellings here, so that nodes of every version accept the result. */
static const char *normalize_schedule(struct cf_manifest *m, const char *text) {
    static const char blanks[] = " \t\r\n", every[] = "@every ";
    text += strspn(text, blanks);
    size_t n = strlen(text), skip = strlen(every);
    while (n && strchr(blanks, text[n - 1])) n--;
    char *s = cf_strndup(m->c, text, n);
    for (char *p = s; (p = strchr(p, '?'));) *p = '*';
    uint32_t days;
    if (str_starts(s, every) && str_ends(s, "d") &&
        str_to_u32(cf_strndup(m->c, s + skip, n - skip - 1), UINT32_MAX / 24, &days) == 0)
        return cf_printf(m->c, "@every %uh", days * 24);
    return s;
}

char *cf_m_schedule(struct cf_manifest *m, const struct cf_node *text) {
    struct schedule when;
    struct err err;
    if (!text) return cf_m_text(m, "");
    const char *s = normalize_schedule(m, text->s);
    if (str_starts(s, "CRON_TZ=") || str_starts(s, "TZ="))
        cf_issue(m->c, text, "value", "move the time zone to the `timezone` key");
    else if (schedule_parse(s, NULL, &when, &err) < 0)
        cf_issue(m->c, text, "value", "%s", err.text);
    return cf_m_text(m, s);
}

/* Rejects durations below one second, since 0 means unset in the manifest. */
static uint64_t read_duration_min_1s(struct cf_manifest *m, const struct cf_node *x,
                                     const char *key) {
    const struct cf_node *n = cf_get(x, key);
    uint64_t ms = cf_m_ms(m, x, key);
    if (n && cf_int(n) >= 0 && ms < 1000) cf_issue(m->c, n, "range", "%s must be at least 1s", key);
    return ms;
}

static void read_schedule(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    static const char *const dependent_keys[] = {"timezone", "overlap", "deadline", "timeout",
                                                 "keep"};
    const struct cf_node *x = cf_get(service, "x-orlop"), *text = cf_get(x, "schedule");
    const char *overlap = cf_get_str(x, "overlap");
    for (size_t i = 0; !text && i < array_len(dependent_keys); i++)
        if (cf_get(x, dependent_keys[i]))
            cf_issue(m->c, cf_get(x, dependent_keys[i]), "required",
                     "this key requires `schedule`");
    if (!text) return;
    char *when = cf_m_schedule(m, text);
    if (s->replicas != 1)
        cf_issue(m->c, replicas_of(service), "conflict",
                 "each run of a job is one container: remove the replica count");
    Orlop__Schedule *d = s->schedule = cf_m_alloc(m, sizeof *d);
    orlop__schedule__init(d);
    d->text = when;
    d->zone = cf_m_zone(m, cf_get(x, "timezone"));
    if (overlap && str_eq(overlap, "allow")) d->overlap = ORLOP__SCHEDULE__OVERLAP__ALLOW;
    if (overlap && str_eq(overlap, "replace")) d->overlap = ORLOP__SCHEDULE__OVERLAP__REPLACE;
    d->deadline_ms = read_duration_min_1s(m, x, "deadline");
    d->timeout_ms = read_duration_min_1s(m, x, "timeout");
    d->keep = read_count(m, x, "keep", SCHEDULE_KEEP_MAX, SCHEDULE_KEEP);
    s->replicas = 0;
}

/* --- scale ----------------------------------------------------------------------------------- */

/* Parses a percentage such as "70%". Returns 0 if it is invalid. */
static uint32_t parse_percent(struct cf_manifest *m, const struct cf_node *n) {
    uint32_t v;
    if (!str_ends(n->s, "%")) return 0;
    const char *digits = cf_strndup(m->c, n->s, strlen(n->s) - 1);
    return str_to_u32(digits, AUTOSCALE_PERCENT_MAX, &v) < 0 ? 0 : v;
}

static void read_autoscale_targets(struct cf_manifest *m, Orlop__Autoscale *a,
                                   const struct cf_node *n) {
    const struct cf_node *cpu = cf_get(n, "cpu"), *memory = cf_get(n, "memory");
    int64_t bytes = 0;
    if (cpu && !(a->cpu_percent = parse_percent(m, cpu)))
        cf_issue(m->c, cpu, "value", "invalid CPU target \"%.40s\": use a percentage such as 70%%",
                 cpu->s);
    if (memory && !(a->memory_percent = parse_percent(m, memory)) &&
        (cf_parse_size(memory->s, &bytes) || bytes < 1 << 20))
        cf_issue(m->c, memory, "value",
                 "invalid memory target \"%.40s\": use a percentage, or a size of 1m or more",
                 memory->s);
    a->memory_bytes = (uint64_t) bytes;
    a->requests = read_count(m, n, "requests", INT32_MAX, 0);
}

static void read_autoscale(struct cf_manifest *m, Orlop__Service *s,
                           const struct cf_node *service) {
    const struct cf_node *n = cf_get(cf_get(service, "x-orlop"), "scale");
    if (!n) return;
    if (s->schedule) cf_issue(m->c, n, "conflict", "a job cannot be autoscaled");
    if (replicas_of(service))
        cf_issue(m->c, replicas_of(service), "conflict",
                 "x-orlop.scale controls the replica count: set its `min` instead");
    Orlop__Autoscale *a = s->autoscale = cf_m_alloc(m, sizeof *a);
    orlop__autoscale__init(a);
    s->replicas = a->max = read_count(m, n, "max", LIMIT_REPLICAS, LIMIT_REPLICAS);
    a->min = read_count(m, n, "min", a->max, 1);
    a->up_after_ms = cf_get(n, "up_after") ? cf_m_ms(m, n, "up_after") : AUTOSCALE_UP_AFTER_MS;
    a->down_after_ms =
        cf_get(n, "down_after") ? cf_m_ms(m, n, "down_after") : AUTOSCALE_DOWN_AFTER_MS;
    read_autoscale_targets(m, a, n);
}

void cf_m_schedule_and_autoscale(struct cf_manifest *m, Orlop__Service *s,
                                 const struct cf_node *service) {
    read_schedule(m, s, service);
    read_autoscale(m, s, service);
}
