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
static void evict_from_largest_group(struct audit_log *log) {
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
    struct row *oldest = list_entry(largest->rows.next, struct row, group_link);
    list_del(&oldest->link);
    list_del(&oldest->group_link);
    if (--largest->n == 0) mem_free(map_del(&log->groups, group_name(&oldest->m)));
    mem_free(oldest);
    log->n--;
}

int audit_log_add(struct audit_log *log, const Orlop__AuditRecord *m) {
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
    if (++log->n > AUDIT_RECORDS_MAX) evict_from_largest_group(log);
    return 0;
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
