// SPDX-License-Identifier: Apache-2.0
#include "audit_log.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

struct row {
    struct list link, group_link;
    Orlop__AuditRecord m;
    char text[]; /* the strings of M */
};

struct group {
    struct list rows;
    size_t n;
};

static struct row *row_new(const Orlop__AuditRecord *from) {
    static const Orlop__AuditRecord empty = ORLOP__AUDIT_RECORD__INIT;
    Orlop__AuditRecord m = *from;
    char **const strings[] = {&m.user,   &m.role,   &m.tenant,    &m.action,
                              &m.target, &m.result, &m.credential};
    size_t bytes = sizeof(struct row);
    for (size_t i = 0; i < array_len(strings); i++) bytes += strlen(*strings[i]) + 1;
    struct row *row = mem_zalloc(bytes);
    if (!row) return NULL;
    char *at = row->text;
    for (size_t i = 0; i < array_len(strings); i++) {
        size_t n = strlen(*strings[i]) + 1;
        *strings[i] = memcpy(at, *strings[i], n);
        at += n;
    }
    row->m = m;
    row->m.base = empty.base; /* without a newer release's fields */
    return row;
}

/* No tenant's name contains "@". */
static const char *group_name(const Orlop__AuditRecord *m) {
    if (str_eq(m->role, AUDIT_ROLE_CONTAINER)) return *m->tenant ? m->tenant : "@containers";
    if (str_eq(m->role, "deployer")) return "@deployers";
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
    if (oldest->m.time_unix_ms > log->dropped_ms) log->dropped_ms = oldest->m.time_unix_ms;
    list_del(&oldest->link);
    list_del(&oldest->group_link);
    if (--g->n == 0) mem_free(map_del(&log->groups, group_name(&oldest->m)));
    mem_free(oldest);
    log->n--;
}

/* One new record evicts at most two, so the log shrinks after a burst, and a record with a wrong time does little
 * harm. Ages are relative to that record, so that all schedulers evict the same ones. */
static void evict_excess_rows(struct audit_log *log, int64_t now_ms) {
    enum { EVICTIONS_MAX = 2 };
    for (int i = 0; i < EVICTIONS_MAX && log->n > AUDIT_RECORDS_MIN; i++) {
        struct group *g = largest_group(log);
        const bool has_expired = now_ms > AUDIT_RETENTION_MS &&
                                 oldest_row(g)->m.time_unix_ms < now_ms - AUDIT_RETENTION_MS;
        if (log->n <= AUDIT_RECORDS_MAX && !has_expired) return;
        evict_oldest_row(log, g);
    }
}

int audit_log_load(struct audit_log *log, const Orlop__AuditRecord *m) {
    struct row *row = row_new(m);
    struct group *g = row ? group_of(log, group_name(m)) : NULL;
    if (!g) {
        mem_free(row);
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
        if (list_entry(it, struct row, link)->m.time_unix_ms >= since_ms) break;
        older++;
    }
    return log->n - older;
}

Orlop__AuditRecord **audit_log_list(const struct audit_log *log, struct arena *a) {
    Orlop__AuditRecord **v = arena_alloc(a, (log->n + 1) * sizeof *v);
    size_t n = 0;
    if (!v || !log->n) return v;
    list_each (it, &log->rows) v[n++] = &list_entry(it, struct row, link)->m;
    return v;
}

void audit_log_clear(struct audit_log *log) {
    void *value;
    for (size_t i = 0; map_next(&log->groups, &i, NULL, &value);) {
        struct group *g = value;
        list_each_safe (it, &g->rows) mem_free(list_entry(it, struct row, group_link));
        mem_free(g);
    }
    map_fini(&log->groups);
    *log = (struct audit_log){0};
}
