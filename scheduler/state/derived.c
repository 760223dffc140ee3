// SPDX-License-Identifier: Apache-2.0
#include "derived.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "rules.h"

enum { MATES_LEAST = 8, HEADS = UINT16_MAX + 1, HEADS_ASKED_BEFORE = 8, NAMES_SLACK = 64 };

void derived_mark_dirty(struct node *n) {
    struct derived *d = &n->state->derived;
    if (d->fit && list_empty(&n->stirred)) list_add_tail(&d->stirred, &n->stirred);
}

void derived_invalidate(struct state *s) {
    struct derived *d = &s->derived;
    if (!d->fit) return;
    list_each_safe (it, &d->stirred) list_del(it);
    d->fit_free(d->fit);
    d->fit = NULL;
    d->class_of = NULL;
    d->division++;
}

void derived_drop_id_prefix_index(struct state *s) {
    struct derived_heads *h = &s->derived.heads;
    if (!h->asked) return;
    mem_free(h->tasks);
    mem_free(h->ends);
    *h = (struct derived_heads){0};
}

static void build_id_prefix_index(const struct state *s, struct derived_heads *h) {
    auto_free struct task **tasks = mem_array(map_len(&s->tasks) + 1, sizeof(struct task *));
    auto_free uint32_t *ends = mem_array(HEADS, sizeof *ends);
    void *t;
    if (!tasks || !ends) return;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &t);) ends[task_head(t)]++;
    for (uint32_t head = 0, begin = 0; head < HEADS; head++) {
        uint32_t count = ends[head];
        ends[head] = begin;
        begin += count;
    }
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &t);) tasks[ends[task_head(t)]++] = t;
    h->tasks = steal_ptr(&tasks);
    h->ends = steal_ptr(&ends);
}

struct task *const *derived_tasks_with_id_prefix(const struct state *s, uint16_t head,
                                                 size_t *ret_n) {
    struct derived_heads *h = (struct derived_heads *) (uintptr_t) &s->derived.heads;
    if (!h->tasks && ++h->asked > HEADS_ASKED_BEFORE) build_id_prefix_index(s, h);
    if (!h->tasks) return NULL;
    uint32_t begin = head ? h->ends[head - 1] : 0;
    *ret_n = h->ends[head] - begin;
    return h->tasks + begin;
}

void derived_drop_container_name_index(struct state *s) {
    struct derived_names *x = &s->derived.names;
    void *app;
    for (size_t i = 0; map_next(&x->apps, &i, NULL, &app);) mem_free(app);
    map_fini(&x->apps);
    x->limit = 0;
}

static bool add_name(const struct app *a, const char *name) {
    struct derived_names *x = &a->state->derived.names;
    char *old = map_get(&x->apps, name);
    if (old && (!*old || str_eq(old, a->name))) return true;
    char *app = mem_strdup(old && state_app(a->state, old) ? "" : a->name);
    bool added = app && map_set(&x->apps, name, app) == 0;
    mem_free(added ? old : app);
    return added && map_len(&x->apps) < x->limit;
}

void derived_index_container_names(const struct app *a, const struct spec *p) {
    for (size_t i = 0; a->state->derived.names.limit && p && i < p->app->n_services; i++) {
        const char *name = p->app->services[i]->container_name;
        if (*name && !add_name(a, name)) derived_drop_container_name_index(a->state);
    }
}

static void build_container_name_index(const struct state *s, struct derived_names *x) {
    void *app, *svc;
    x->limit = SIZE_MAX;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) {
        const struct app *a = app;
        derived_index_container_names(a, a->spec);
        for (size_t k = 0; map_next(&a->services, &k, NULL, &svc);)
            derived_index_container_names(a, ((const struct service *) svc)->oneoff);
    }
    if (x->limit) x->limit = 2 * map_len(&x->apps) + NAMES_SLACK;
}

bool derived_app_of_container_name(const struct state *s, const char *name,
                                   const struct app **ret) {
    struct derived_names *x = (struct derived_names *) (uintptr_t) &s->derived.names;
    if (!x->limit) build_container_name_index(s, x);
    const char *app = map_get(&x->apps, name);
    *ret = app ? state_app(s, app) : NULL;
    return x->limit && (!app || *app);
}

void derived_drop_replica_counts(struct service *svc) {
    mem_free(svc->mates.table);
    mem_free(svc->mates.of_class);
    svc->mates = (struct mates){0};
}

/* Drops nodes without replicas, and sizes the table to be at most half full. */
static int rehash_replica_counts(struct mates *m) {
    struct mates next = *m;
    uint32_t cap = MATES_LEAST;
    next.used = 0;
    for (uint32_t i = 0; m->table && i <= m->mask; i++) next.used += m->table[i].count > 0;
    while (cap < 2 * next.used) cap *= 2;
    next.mask = cap - 1;
    next.table = mem_array(cap, sizeof *next.table);
    if (!next.table) return -ENOMEM;
    for (uint32_t i = 0; m->table && i <= m->mask; i++)
        if (m->table[i].count) *derived_mate(&next, m->table[i].node) = m->table[i];
    mem_free(m->table);
    *m = next;
    return 0;
}

static int adjust_count(struct mates *m, uint32_t number, int by) {
    struct mate *at = derived_mate(m, number);
    m->used += !at->node;
    *at = (struct mate){(uint16_t) number, (uint16_t) (at->count + by)};
    return m->used > m->mask - m->mask / 4 ? rehash_replica_counts(m) : 0;
}

void derived_update_replica_count(struct task *t) {
    const struct derived *d = &t->service->app->state->derived;
    struct mates *m = &t->service->mates;
    bool is = t->holds && !rule_final(t);
    if (is == t->mate) return;
    t->mate = is;
    if (!m->table) return;
    if (m->of_class && m->division == d->division) {
        uint16_t *around = &m->of_class[d->class_of[t->node->number]];
        *around = (uint16_t) (*around + (is ? 1 : -1));
    }
    if (adjust_count(m, t->node->number, is ? 1 : -1) < 0) derived_drop_replica_counts(t->service);
}

int derived_build_replica_counts(struct service *svc) {
    struct mates *m = &svc->mates;
    if (m->table) return 0;
    if (rehash_replica_counts(m) < 0) return -ENOMEM;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!t->mate || adjust_count(m, t->node->number, 1) == 0) continue;
        derived_drop_replica_counts(svc);
        return -ENOMEM;
    }
    return 0;
}

int derived_count_replicas_by_class(struct service *svc, uint32_t n) {
    const struct derived *d = &svc->app->state->derived;
    struct mates *m = &svc->mates;
    if (m->of_class && m->division == d->division) return 0;
    mem_free(m->of_class);
    m->of_class = mem_array(n, sizeof *m->of_class);
    if (!m->of_class) return -ENOMEM;
    m->division = d->division;
    for (uint32_t i = 0; i <= m->mask; i++)
        if (m->table[i].count) m->of_class[d->class_of[m->table[i].node]] += m->table[i].count;
    return 0;
}
