// SPDX-License-Identifier: Apache-2.0
#include "audit_log.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

/* The fields that many records have in common: all except the time and the target. */
struct template {
    Orlop__AuditRecord m;
    size_t references;
    const char *key; /* in audit_log.templates */
    char text[];     /* the strings of M, and KEY */
};

struct row {
    struct list link, group_link;
    struct template *template;
    int64_t time_ms;
    char target[];
};

struct group {
    struct list rows;
    size_t n;
};

/* The lengths keep the key unambiguous, whatever the strings contain. */
static char *template_key(const Orlop__AuditRecord *m) {
    return mem_printf("%zu,%zu,%zu,%zu,%zu:%s%s%s%s%s%s", strlen(m->user), strlen(m->role),
                      strlen(m->tenant), strlen(m->action), strlen(m->result), m->user, m->role,
                      m->tenant, m->action, m->result, m->credential);
}

static struct template *template_new(const Orlop__AuditRecord *from, const char *key) {
    static const Orlop__AuditRecord empty = ORLOP__AUDIT_RECORD__INIT;
    Orlop__AuditRecord m = *from;
    const char **const strings[] = {&m.user,   &m.role,   &m.tenant,
                                    &m.action, &m.result, &m.credential};
    size_t bytes = sizeof(struct template) + strlen(key) + 1;
    for (size_t i = 0; i < array_len(strings); i++) bytes += strlen(*strings[i]) + 1;
    struct template *t = mem_zalloc(bytes);
    if (!t) return NULL;

    char *at = t->text;
    for (size_t i = 0; i < array_len(strings); i++) {
        size_t n = strlen(*strings[i]) + 1;
        *strings[i] = memcpy(at, *strings[i], n);
        at += n;
    }
    t->key = memcpy(at, key, strlen(key) + 1);
    t->m = m;
    t->m.base = empty.base; /* without a newer release's fields */
    t->m.target = empty.target;
    return t;
}

static struct template *acquire_template(struct audit_log *log, const Orlop__AuditRecord *m) {
    auto_free char *key = template_key(m);
    if (!key) return NULL;

    struct template *t = map_get(&log->templates, key);
    if (!t) {
        t = template_new(m, key);
        if (!t || map_set(&log->templates, key, t) < 0) {
            mem_free(t);
            return NULL;
        }
    }
    t->references++;
    return t;
}

static void row_free(struct audit_log *log, struct row *row) {
    if (!row) return;
    if (--row->template->references == 0) mem_free(map_del(&log->templates, row->template->key));
    mem_free(row);
}

static struct row *row_new(struct audit_log *log, const Orlop__AuditRecord *m) {
    const size_t target_bytes = strlen(m->target) + 1;
    struct row *row = mem_zalloc(sizeof *row + target_bytes);
    if (!row) return NULL;

    row->template = acquire_template(log, m);
    if (!row->template) {
        mem_free(row);
        return NULL;
    }
    row->time_ms = m->time_unix_ms;
    memcpy(row->target, m->target, target_bytes);
    return row;
}

/* No tenant's name contains "@". */
static const char *group_name(const Orlop__AuditRecord *m) {
    if (str_eq(m->role, AUDIT_ROLE_CONTAINER)) return *m->tenant ? m->tenant : "@containers";
    if (str_eq(m->role, "deployer") || str_eq(m->role, "developer") || str_eq(m->role, "viewer"))
        return "@deployers";
    return str_starts(m->role, "tenant") ? m->tenant : "@administrators";
}

static struct group *group_of(struct audit_log *log, const char *name) {
    struct group *g = map_get(&log->groups, name);
    if (g) return g;
    g = mem_zalloc(sizeof *g);
    if (!g || map_set(&log->groups, name, g) < 0) {
        mem_free(g);
        return NULL;
    }
    list_init(&g->rows);
    return g;
}

/* Ties go by name, so that a scheduler that loaded a snapshot evicts the same record. */
static struct group *largest_group(const struct audit_log *log) {
    struct group *largest = NULL;
    const char *name, *largest_name = "";
    void *value;
    for (size_t i = 0; map_next(&log->groups, &i, &name, &value);) {
        struct group *g = value;
        if (!largest || g->n > largest->n ||
            (g->n == largest->n && strcmp(name, largest_name) > 0)) {
            largest = g;
            largest_name = name;
        }
    }
    ensure(largest);
    return largest;
}

static struct row *oldest_row(const struct group *g) {
    return list_entry(g->rows.next, struct row, group_link);
}

static void evict_oldest_row(struct audit_log *log, struct group *g) {
    struct row *oldest = oldest_row(g);
    if (oldest->time_ms > log->dropped_ms) log->dropped_ms = oldest->time_ms;
    list_del(&oldest->link);
    list_del(&oldest->group_link);
    if (--g->n == 0) mem_free(map_del(&log->groups, group_name(&oldest->template->m)));
    row_free(log, oldest);
    log->n--;
}

/* One new record evicts at most two, so the log shrinks after a burst, and a record with a wrong time does little
 * harm. Ages are relative to that record, so that all schedulers evict the same ones. */
static void evict_excess_rows(struct audit_log *log, int64_t now_ms) {
    enum { EVICTIONS_MAX = 2 };
    for (int i = 0; i < EVICTIONS_MAX && log->n > AUDIT_RECORDS_MIN; i++) {
        struct group *g = largest_group(log);
        const bool has_expired =
            now_ms > AUDIT_RETENTION_MS && oldest_row(g)->time_ms < now_ms - AUDIT_RETENTION_MS;
        if (log->n <= AUDIT_RECORDS_MAX && !has_expired) return;
        evict_oldest_row(log, g);
    }
}

int audit_log_load(struct audit_log *log, const Orlop__AuditRecord *m) {
    struct row *row = row_new(log, m);
    struct group *g = row ? group_of(log, group_name(m)) : NULL;
    if (!g) {
        row_free(log, row);
        return -ENOMEM;
    }
    if (!log->n) list_init(&log->rows);
    list_add_tail(&log->rows, &row->link);
    list_add_tail(&g->rows, &row->group_link);
    g->n++;
    log->n++;
    return 0;
}

int audit_log_add(struct audit_log *log, const Orlop__AuditRecord *m) {
    const int r = audit_log_load(log, m);
    if (!r) evict_excess_rows(log, m->time_unix_ms);
    return r;
}

size_t audit_log_count_since(const struct audit_log *log, int64_t since_ms) {
    size_t older = 0;
    if (!log->n) return 0;
    list_each (it, &log->rows) {
        if (list_entry(it, struct row, link)->time_ms >= since_ms) break;
        older++;
    }
    return log->n - older;
}

Orlop__AuditRecord **audit_log_list(const struct audit_log *log, struct arena *a) {
    Orlop__AuditRecord **v = arena_alloc(a, (log->n + 1) * sizeof *v);
    if (!v || !log->n) return v;
    Orlop__AuditRecord *records = arena_alloc(a, log->n * sizeof *records);
    if (!records) return NULL;

    size_t n = 0;
    list_each_entry (struct row, row, &log->rows, link) {
        records[n] = row->template->m;
        records[n].time_unix_ms = row->time_ms;
        records[n].target = row->target;
        v[n] = &records[n];
        n++;
    }
    return v;
}

void audit_log_clear(struct audit_log *log) {
    map_each (struct group, g, &log->groups) {
        list_each_safe (it, &g->rows) row_free(log, list_entry(it, struct row, group_link));
        mem_free(g);
    }
    map_fini(&log->groups);
    map_fini(&log->templates);
    *log = (struct audit_log){0};
}
