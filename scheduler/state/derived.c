// SPDX-License-Identifier: Apache-2.0
#include "derived.h"

#include <errno.h>

#include "rules.h"
#include "runtime/base/mem.h"

enum { MATES_SPARE = 16 };

void derived_stir(struct node *n) {
    struct derived *d = &n->state->derived;
    if (d->fit && list_empty(&n->stirred)) list_add_tail(&d->stirred, &n->stirred);
}

void derived_forget(struct state *s) {
    struct derived *d = &s->derived;
    if (!d->fit) return;
    list_each_safe (it, &d->stirred) list_del(it);
    d->fit_free(d->fit);
    d->fit = NULL;
}

void derived_forget_mates(struct service *svc) {
    mem_free(svc->mates.numbers);
    svc->mates = (struct mates){0};
}

static int add(struct mates *m, int32_t number) {
    if (m->n == m->cap) {
        int32_t *more = mem_resize(m->numbers, 2 * (size_t) m->cap, sizeof *more);
        if (!more) return -ENOMEM;
        m->numbers = more;
        m->cap *= 2;
    }
    m->numbers[m->n++] = number;
    return 0;
}

/* A journal that is mostly of the past is written anew when it is next asked for. */
void derived_task(struct task *t) {
    struct mates *m = &t->service->mates;
    bool is = t->holds && !rule_final(t);
    if (is == t->mate) return;
    t->mate = is;
    if (!m->numbers) return;
    int32_t number = (int32_t) t->node->number;
    m->gone += !is;
    if (m->gone > m->n / 4 + MATES_SPARE || add(m, is ? number : -number) < 0)
        derived_forget_mates(t->service);
}

int derived_mates(struct service *svc) {
    struct mates *m = &svc->mates;
    if (m->numbers) return 0;
    m->numbers = mem_array(MATES_SPARE, sizeof *m->numbers);
    if (!m->numbers) return -ENOMEM;
    m->cap = MATES_SPARE;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (!t->mate || add(m, (int32_t) t->node->number) == 0) continue;
        derived_forget_mates(svc);
        return -ENOMEM;
    }
    return 0;
}
