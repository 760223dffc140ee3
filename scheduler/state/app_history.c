// SPDX-License-Identifier: Apache-2.0
#include "app_history.h"

#include <errno.h>
#include <stdio.h>

#include "problems.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/state_version.h"

enum { AUDIT_BUDGET_BYTES = 1 << 20 };

static void set_author(struct spec *p, const char *user) {
    if (strlen(user) < sizeof p->author) memcpy(p->author, user, strlen(user) + 1);
}

int app_history_record_revision(struct app *a) {
    const struct state *s = a->state;
    if (s->rules < RULES_HISTORY) return 0;
    a->spec->created_ms = s->now_ms;
    if (!s->audit.len) return 0;
    SCOPED_ARENA(arena, AUDIT_BUDGET_BYTES);
    const Orlop__Journal *j =
        arena_unpack(&arena, &orlop__journal__descriptor, s->audit.data, s->audit.len);
    if (j && j->n_audit) set_author(a->spec, j->audit[0]->user);
    return arena.exhausted && !arena.over ? -ENOMEM : 0;
}

int app_history_begin(struct app *a) {
    const struct state *s = a->state;
    /* The time tells clusters apart, for a node that moves to another. */
    if (s->rules >= RULES_HISTORY) a->instance = ((uint64_t) s->now_ms << 20) + s->applied_idx;
    return app_history_record_revision(a);
}

bool app_history_has_logs_on(const struct app *a, const struct node *n) {
    for (size_t i = 0; i < a->n_log_nodes; i++)
        if (a->log_nodes[i] == n->number) return true;
    return false;
}

int app_history_record_deletion(const struct task *t) {
    struct app *a = t->service->app;
    if (a->state->rules < RULES_HISTORY || !t->node || t->service->oneoff ||
        app_history_has_logs_on(a, t->node))
        return 0;
    uint32_t *v = mem_resize(a->log_nodes, a->n_log_nodes + 1, sizeof *v);
    if (!v) return -ENOMEM;
    v[a->n_log_nodes++] = t->node->number;
    a->log_nodes = v;
    return 0;
}

struct spec *app_history_at(const struct app *a, size_t index) {
    if (index > a->n_history) return NULL;
    return index ? a->history[index - 1] : a->spec;
}

int app_history_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out) {
    struct spec *p;
    out->instance = a->instance;
    out->log_nodes = a->log_nodes;
    out->n_log_nodes = a->n_log_nodes;
    out->authors = arena_alloc(arena, (a->n_history + 1) * sizeof(void *));
    if (!out->authors) return -ENOMEM;
    for (size_t i = 0; (p = app_history_at(a, i)); i++) {
        if (!p->created_ms) continue;
        Orlop__SnapshotAuthor *m = arena_alloc(arena, sizeof *m);
        if (!m) return -ENOMEM;
        orlop__snapshot_author__init(m);
        m->revision = p->revision;
        m->time_unix_ms = p->created_ms;
        m->user = p->author;
        out->authors[out->n_authors++] = m;
    }
    return 0;
}

int app_history_decode(struct app *a, const Orlop__SnapshotApp *m) {
    struct spec *p;
    for (size_t i = 0; (p = app_history_at(a, i)); i++)
        for (size_t k = 0; k < m->n_authors; k++) {
            if (m->authors[k]->revision != p->revision) continue;
            p->created_ms = m->authors[k]->time_unix_ms;
            set_author(p, m->authors[k]->user);
        }
    a->instance = m->instance;
    if (!m->n_log_nodes) return 0;
    a->log_nodes = mem_dup(m->log_nodes, m->n_log_nodes * sizeof *m->log_nodes);
    if (!a->log_nodes) return -ENOMEM;
    a->n_log_nodes = m->n_log_nodes;
    return 0;
}
