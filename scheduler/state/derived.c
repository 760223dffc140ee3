// SPDX-License-Identifier: Apache-2.0
#include "derived.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "rules.h"

enum { MATES_LEAST = 8, HEADS = UINT16_MAX + 1, HEADS_ASKED_BEFORE = 8 };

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

void derived_forget_heads(struct state *s) {
    struct derived_heads *h = &s->derived.heads;
    if (!h->asked) return;
    mem_free(h->tasks);
    mem_free(h->ends);
    *h = (struct derived_heads){0};
}

static void list_heads(const struct state *s, struct derived_heads *h) {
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

struct task *const *derived_tasks_with_head(const struct state *s, uint16_t head, size_t *ret_n) {
    struct derived_heads *h = (struct derived_heads *) (uintptr_t) &s->derived.heads;
    if (!h->tasks && ++h->asked > HEADS_ASKED_BEFORE) list_heads(s, h);
    if (!h->tasks) return NULL;
    uint32_t begin = head ? h->ends[head - 1] : 0;
    *ret_n = h->ends[head] - begin;
    return h->tasks + begin;
}

void derived_forget_mates(struct service *svc) {
    mem_free(svc->mates.table);
    mem_free(svc->mates.of_class);
    svc->mates = (struct mates){0};
}

/* Without the nodes that have none any more; at most half full. */
static int renew(struct mates *m) {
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

static int count(struct mates *m, uint32_t number, int by) {
    struct mate *at = derived_mate(m, number);
    m->used += !at->node;
    *at = (struct mate){(uint16_t) number, (uint16_t) (at->count + by)};
    return m->used > m->mask - m->mask / 4 ? renew(m) : 0;
}

void derived_task(struct task *t) {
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
    if (count(m, t->node->number, is ? 1 : -1) < 0) derived_forget_mates(t->service);
}

int derived_mates(struct service *svc) {
    struct mates *m = &svc->mates;
    if (m->table) return 0;
    if (renew(m) < 0) return -ENOMEM;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!t->mate || count(m, t->node->number, 1) == 0) continue;
        derived_forget_mates(svc);
        return -ENOMEM;
    }
    return 0;
}

int derived_mates_by_class(struct service *svc, uint32_t n) {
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
