// SPDX-License-Identifier: Apache-2.0
#include "denials.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { REPORTS_MAX = 64 };

static void drop_removed_tasks(struct agent *g, const struct state *s) {
    const char *task;
    for (size_t i = 0; map_next(&g->denials, &i, &task, NULL);)
        if (!state_task(s, task)) mem_free(map_del(&g->denials, task));
}

static void record_denials(struct agent *g, const struct state *s, const Orlop__EgressDenials *m) {
    const struct task *t = state_task(s, m->task);
    if (!t || !t->node || !str_eq(t->node->name, g->name)) return;
    struct denials *d = map_get(&g->denials, t->id);
    if (!d) {
        if (map_len(&g->denials) >= 2 * (size_t) t->node->n_tasks) drop_removed_tasks(g, s);
        d = mem_alloc(sizeof *d);
        if (!d || map_set(&g->denials, t->id, d) < 0) {
            mem_free(d);
            return; /* the node reports it again */
        }
    }
    d->packets = m->packets;
    d->queries = m->queries;
    snprintf(d->destination, sizeof d->destination, "%s", m->destination);
    snprintf(d->name, sizeof d->name, "%s", m->name);
    str_make_printable(d->destination, "");
    str_make_printable(d->name, "");
}

void denials_record_egress(struct agent *g, const struct state *s, const Orlop__Heartbeat *h) {
    for (size_t i = 0; i < h->n_egress_denials && i < REPORTS_MAX; i++)
        record_denials(g, s, h->egress_denials[i]);
}

void denials_fini(struct agent *g) {
    void *value;
    for (size_t i = 0; map_next(&g->denials, &i, NULL, &value);) mem_free(value);
    map_fini(&g->denials);
}

const struct denials *denials_of(const struct agents *a, const struct task *t) {
    const struct agent *g = a && t->node ? map_get(&a->by_node, t->node->name) : NULL;
    return g ? map_get(&g->denials, t->id) : NULL;
}
