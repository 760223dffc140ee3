// SPDX-License-Identifier: Apache-2.0
/* Converts the `logging` section. */
#include <string.h>

#include "manifest.h"
#include "proto/base/timespan.h"
#include "proto/model/logging.h"
#include "proto/validate/check.h"

static void max_size(struct cf_manifest *m, Orlop__Logging *l, const struct cf_node *v) {
    int64_t size;
    const char *wrong = cf_parse_size(v->s, &size);
    if (!wrong && (size < 0 || (uint64_t) size > LIMIT_LOG_BYTES)) wrong = "out of range";
    if (wrong)
        cf_issue(m->c, v, "size", "invalid size \"%.60s\": %s", v->s, wrong);
    else
        l->max_size_bytes = (uint64_t) size;
}

static void max_file(struct cf_manifest *m, Orlop__Logging *l, const struct cf_node *v) {
    if (str_to_u32(v->s, LIMIT_LOG_FILES, &l->max_files) < 0 || !l->max_files)
        cf_issue(m->c, v, "range", "max-file must be a number from 1 to 1000, not \"%.60s\"", v->s);
}

/* An option of those drivers alone that send the lines on. */
static bool sending_option(struct cf_manifest *m, Orlop__Logging *l, const char *key,
                           const struct cf_node *v) {
    bool syslog = str_eq(l->driver, "syslog");
    const struct {
        const char *key;
        const char **field;
        int (*value)(const char *s, struct err *err);
        bool known;
    } options[] = {{"tag", &l->tag, logging_is_tag, logging_sends(l->driver)},
                   {"syslog-address", &l->address, logging_is_address, syslog},
                   {"syslog-facility", &l->facility, logging_is_facility, syslog},
                   {"syslog-format", &l->format, logging_is_format, syslog}};
    for (size_t i = 0; i < array_len(options); i++) {
        if (!options[i].known || !str_eq(key, options[i].key)) continue;
        cf_check_value(m->c, v, v->s, options[i].value);
        *options[i].field = cf_m_text(m, v->s);
        return true;
    }
    return false;
}

/* A container waits until its line is in the log of its node, never for a server. */
static void mode(struct cf_manifest *m, const Orlop__Logging *l, const struct cf_node *v) {
    if (str_eq(v->s, "non-blocking") || (str_eq(v->s, "blocking") && !logging_sends(l->driver)))
        return;
    cf_refuse(m->c, v, "`mode: %.20s` is not supported: with %s it is non-blocking", v->s,
              *l->driver ? l->driver : "any driver");
}

/* What of Docker's way with a log nobody misses here. */
static bool has_no_effect(struct cf_manifest *m, const char *key, const struct cf_node *v) {
    static const char *const marks[] = {"tag", "labels", "labels-regex", "env", "env-regex", NULL};
    const char *why = str_eq(key, "max-buffer-size") ? "the log file is the send buffer"
                      : str_eq(key, "compress")      ? "rotated logs are not compressed"
                      : cf_is_word(key, marks)       ? "log lines have no extra attributes"
                                                     : NULL;
    if (why) cf_warn(m->c, v, "ignored", "`%s` has no effect: %s", key, why);
    return why != NULL;
}

static void option(struct cf_manifest *m, Orlop__Logging *l, const char *key,
                   const struct cf_node *v) {
    if (str_eq(key, "max-size"))
        max_size(m, l, v);
    else if (str_eq(key, "max-file"))
        max_file(m, l, v);
    else if (str_eq(key, "mode"))
        mode(m, l, v);
    else if (!sending_option(m, l, key, v) && !has_no_effect(m, key, v))
        cf_refuse(
            m->c, v, "logging option \"%.60s\" is not supported: use %smax-size or max-file", key,
            str_eq(l->driver, "syslog") ? "syslog-address, syslog-facility, syslog-format, tag, "
            : logging_sends(l->driver)  ? "tag, "
                                        : "");
}

static void retention(struct cf_manifest *m, Orlop__Logging *l, const struct cf_node *v) {
    uint32_t days;
    int64_t ns, ms = -1;
    if (str_ends(v->s, "d") &&
        str_to_u32(cf_strndup(m->c, v->s, strlen(v->s) - 1), UINT32_MAX, &days) == 0)
        ms = (int64_t) days * LOGGING_DAY_MS;
    else if (timespan_parse(v->s, &ns, NULL) == 0 && ns >= 0)
        ms = ns / 1000000;
    l->has_retention = ms >= 0 && ms <= (int64_t) LOGGING_RETENTION_DAYS_MAX * LOGGING_DAY_MS;
    if (l->has_retention)
        l->retention_ms = (uint64_t) ms;
    else
        cf_issue(
            m->c, v, "duration",
            "log_retention must be a duration from 0 to %dd, such as 12h or 30d, not \"%.60s\"",
            LOGGING_RETENTION_DAYS_MAX, v->s);
}

void cf_m_logging(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *logging = cf_get(service, "logging");
    const struct cf_node *keep = cf_get(cf_get(service, "x-orlop"), "log_retention");
    if (!logging && !keep) return;
    Orlop__Logging *l = cf_m_alloc(m, sizeof *l);
    orlop__logging__init(l);
    const char *driver = cf_get_str(logging, "driver");
    static const char *const done[] = {"json-file", "local", "none", "syslog", "journald", NULL};
    if (driver && cf_is_word(driver, done)) l->driver = cf_m_text(m, driver);
    const struct cf_node *options = cf_get(logging, "options");
    for (uint32_t i = 0; options && i < options->n; i++)
        option(m, l, options->entries[i].key, options->entries[i].value);
    if (keep) retention(m, l, keep);
    s->logging = l;
}
