// SPDX-License-Identifier: Apache-2.0
#include "journal.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/codec/sanitize.h"

enum { JOURNAL_BUDGET = 512 << 20 };

static int add_event(struct arena *a, const struct events *e, uint64_t number, Orlop__Journal *to) {
    struct {
        Orlop__JournalEvent m;
        Orlop__Event event;
    } *row = arena_alloc(a, sizeof *row);
    if (!row) return -ENOMEM;
    events_export(e, number, &row->m, &row->event);
    to->events[to->n_events++] = &row->m;
    return 0;
}

/* Texts contain counters, so comparing them would write to the log all the time. */
static bool is_same_problem(const Orlop__Problem *a, const Orlop__Problem *b) {
    return a->since_unix_ms == b->since_unix_ms && str_eq(a->severity, b->severity) &&
           str_eq(a->cause, b->cause);
}

/* Lists up to MAX problems that are open in T, and that OTHER lacks or has in another form. */
static size_t list_problems_missing_from(const struct problem_table *t,
                                         const struct problem_table *other, Orlop__Problem **to,
                                         size_t max) {
    struct problem_cursor at = {0};
    size_t n = 0;
    for (struct problem *p; n < max && (p = problem_table_next(t, &at));) {
        const struct problem *q = problem_table_find(other, &p->m);
        if (p->open && !(q && q->open && is_same_problem(&q->m, &p->m))) to[n++] = &p->m;
    }
    return n;
}

static int pack_journal(const Orlop__Journal *m, ProtobufCBinaryData *ret) {
    *ret = (ProtobufCBinaryData){0};
    if (!m->n_events && !m->n_opened && !m->n_resolved && !m->n_audit && !m->n_records) return 0;
    ret->data = pb_pack(&m->base, &ret->len);
    if (!ret->data) return -ENOMEM;
    (void) sanitize_strings(m->base.descriptor, ret->data,
                            ret->len); /* truncation can split a character */
    return 0;
}

int journal_pack_entry(struct journal *j, const struct problem_table *live,
                       ProtobufCBinaryData *ret) {
    Orlop__JournalEvent *events[JOURNAL_ENTRY_MAX];
    Orlop__Problem *opened[JOURNAL_ENTRY_MAX], *resolved[JOURNAL_ENTRY_MAX];
    Orlop__JournalRecord *records[JOURNAL_ENTRY_MAX];
    Orlop__Journal m = ORLOP__JOURNAL__INIT;
    struct arena a;
    uint64_t at = j->next_event;
    bool local;
    int r = 0;
    arena_init(&a, JOURNAL_BUDGET);
    m.events = events;
    for (; !r && m.n_events < JOURNAL_ENTRY_MAX && events_seek(j->events, &at, &local); at++)
        if (local) r = add_event(&a, j->events, at, &m);
    if (!r && !m.n_events) j->next_event = at;
    m.origin = j->origin;
    m.next_event = at;
    m.opened = opened;
    m.n_opened = list_problems_missing_from(live, &j->logged, opened, JOURNAL_ENTRY_MAX);
    m.resolved = resolved;
    m.n_resolved = list_problems_missing_from(&j->logged, live, resolved, JOURNAL_ENTRY_MAX);
    m.records = records;
    m.n_records = journal_records_list(&j->records.staged, records, JOURNAL_ENTRY_MAX);
    if (!r) r = pack_journal(&m, ret);
    arena_fini(&a);
    return r;
}

static void keep_newest_events(Orlop__Journal *m) {
    size_t first = m->n_events;
    for (size_t bytes = 0; first > 0 && bytes < JOURNAL_SNAPSHOT_BYTES;)
        bytes += orlop__journal_event__get_packed_size(m->events[--first]);
    m->events += first;
    m->n_events -= first;
}

static int fill_snapshot(const struct journal *j, struct arena *a, Orlop__Journal *m) {
    size_t n = 0;
    bool local;
    for (struct problem_cursor at = {0}; problem_table_next(&j->logged, &at);) n++;
    m->opened = arena_alloc(a, (n + 1) * sizeof *m->opened);
    m->events = arena_alloc(a, EVENTS_MAX * sizeof *m->events);
    m->audit = audit_log_list(&j->audit, a);
    m->n_audit = j->audit.n;
    m->audit_dropped_unix_ms = j->audit.dropped_ms;
    m->records = arena_alloc(a, (map_len(&j->records.logged) + 1) * sizeof *m->records);
    if (!m->opened || !m->events || !m->audit || !m->records) return -ENOMEM;
    m->n_records = journal_records_list(&j->records.logged, m->records, SIZE_MAX);
    m->n_opened = list_problems_missing_from(&j->logged, &(struct problem_table){0}, m->opened, n);
    for (uint64_t at = 0; events_seek(j->events, &at, &local); at++) {
        if (local && at >= j->next_event) continue; /* a later entry will carry it */
        if (add_event(a, j->events, at, m) < 0) return -ENOMEM;
    }
    keep_newest_events(m);
    return 0;
}

int journal_pack_snapshot(const struct journal *j, ProtobufCBinaryData *ret) {
    Orlop__Journal m = ORLOP__JOURNAL__INIT;
    struct arena a;
    arena_init(&a, JOURNAL_BUDGET);
    int r = fill_snapshot(j, &a, &m);
    if (!r) r = pack_journal(&m, ret);
    arena_fini(&a);
    return r;
}

/* A Raft snapshot fills an empty log, and must keep every record that its writer kept. */
static int apply_audit_records(struct audit_log *log, const Orlop__Journal *m) {
    const bool is_whole_log = !log->n;
    int r = 0;
    if (is_whole_log) log->dropped_ms = m->audit_dropped_unix_ms;
    for (size_t i = 0; !r && i < m->n_audit; i++)
        r = is_whole_log ? audit_log_load(log, m->audit[i]) : audit_log_add(log, m->audit[i]);
    return r;
}

static int apply_journal(struct journal *j, const Orlop__Journal *m, int64_t now_ms) {
    bool own = m->origin == j->origin;
    if (own && m->next_event > j->next_event) j->next_event = m->next_event;
    for (size_t i = 0; !own && i < m->n_events; i++) {
        Orlop__Event *e = m->events[i]->event;
        if (e && e->time_unix_ms > now_ms) e->time_unix_ms = now_ms;
        events_import(j->events, m->events[i]);
    }
    if (apply_audit_records(&j->audit, m) < 0) return -ENOMEM;
    for (size_t i = 0; i < m->n_records; i++)
        if (journal_records_apply(&j->records, m->records[i]) < 0) return -ENOMEM;
    for (size_t i = 0; i < m->n_resolved; i++) problem_table_remove(&j->logged, m->resolved[i]);
    for (size_t i = 0; i < m->n_opened; i++)
        if (!problem_table_put(&j->logged, m->opened[i])) return -ENOMEM;
    return 0;
}

int journal_apply(struct journal *j, ProtobufCBinaryData data, int64_t now_ms) {
    struct arena a;
    arena_init(&a, JOURNAL_BUDGET);
    const Orlop__Journal *m = arena_unpack(&a, &orlop__journal__descriptor, data.data, data.len);
    int r = m ? apply_journal(j, m, now_ms) : a.exhausted && !a.over ? -ENOMEM : 0;
    arena_fini(&a);
    return r;
}

int journal_restore(struct journal *j, ProtobufCBinaryData data) {
    problem_table_clear(&j->logged);
    audit_log_clear(&j->audit);
    journal_records_fini(&j->records);
    if (!data.len) return 0;
    events_clear(j->events);
    return journal_apply(j, data, INT64_MAX);
}
