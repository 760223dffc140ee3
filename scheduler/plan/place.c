// SPDX-License-Identifier: Apache-2.0
#include "place.h"

#include <errno.h>

#include "fit.h"
#include "place_why.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/state/stay.h"

/* --- what the plan has given away ------------------------------------------------------------ */

void loads_fini(struct loads *l) {
    void *load;
    for (size_t i = 0; (load = index_next(&l->nodes, &i));) mem_free(load);
    index_fini(&l->nodes);
    index_fini(&l->mates);
    fit_free(l->fit);
}

static int change(struct loads *l, const struct node *n, const struct service *svc,
                  const struct spec_service *def, int by) {
    int r = place__load(l, n, svc, def, by);
    if (!r) fit_note(l, n, svc, by);
    return r;
}

int loads_add(struct loads *l, const struct node *n, const struct service *svc,
              const struct spec_service *def) {
    return change(l, n, svc, def, 1);
}

int loads_take(struct loads *l, const struct node *n, const struct service *svc,
               const struct spec_service *def) {
    return change(l, n, svc, def, -1);
}

/* --- score: lower is better ------------------------------------------------------------------ */

static bool is_alike(const struct node *a, const struct node *b, const char *spread) {
    const char *x = place__label(a, spread), *y = place__label(b, spread);
    return a == b || (x && y && str_eq(x, y)) || (!x && !y);
}

/* Tasks of the service on N. */
static uint32_t mates_on(const struct place *p, const struct node *n) {
    uint32_t mates = 0;
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        mates += t->service == p->svc && place__is_mate(t);
    }
    return mates;
}

/* Tasks of the service on the nodes like N, as SPREAD says. */
static uint32_t mates_alike(const struct place *p, const struct node *n, const char *spread) {
    uint32_t mates = 0; /* wraps until all are counted */
    list_each (it, &p->svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        mates += place__is_mate(t) && is_alike(t->node, n, spread);
    }
    list_each (it, &p->s->nodes_changed) {
        const struct node *o = list_entry(it, struct node, changed);
        if (is_alike(o, n, spread)) mates += place__more_mates(p->loads, o, p->svc);
    }
    return mates;
}

enum { SCORES = SPREADS_MAX + 3, ZONES_MAX = 16 };

/* What was counted for a node counts for all that are like it. */
struct zones {
    const struct node *like[SPREADS_MAX][ZONES_MAX];
    uint32_t mates[SPREADS_MAX][ZONES_MAX];
};

static uint32_t mates_in_zone(const struct place *p, const struct node *n, size_t spread,
                              struct zones *z) {
    const char *by = p->def->def->placement->spread[spread];
    size_t i = 0;
    while (i < ZONES_MAX && z->like[spread][i] && !is_alike(z->like[spread][i], n, by)) i++;
    if (i == ZONES_MAX) return mates_alike(p, n, by);
    if (!z->like[spread][i]) {
        z->mates[spread][i] = mates_alike(p, n, by);
        z->like[spread][i] = n;
    }
    return z->mates[spread][i];
}

/* Replicas of a service apart first, as it says and then by node; then even reservations, then even
 * counts. */
static void score(const struct place *p, const struct node *n, struct zones *zones,
                  uint64_t ret[static SCORES]) {
    const Orlop__Placement *how = p->def->def->placement;
    for (size_t i = 0; i < SPREADS_MAX; i++)
        ret[i] = how && i < how->n_spread ? mates_in_zone(p, n, i, zones) : 0;
    struct filling f = place__filling(p->loads, n);
    ret[SPREADS_MAX] = (uint32_t) (mates_on(p, n) + place__more_mates(p->loads, n, p->svc));
    ret[SPREADS_MAX + 1] = f.permille;
    ret[SPREADS_MAX + 2] = f.tasks;
}

static bool is_better(const uint64_t a[static SCORES], const uint64_t b[static SCORES]) {
    for (size_t i = 0; i < SCORES; i++)
        if (a[i] != b[i]) return a[i] < b[i];
    return false;
}

enum { WORTH_PERMILLE = 100 }; /* of a node's reservations: less is not worth a move */

bool place_is_better(const struct place *p, const struct node *to, const struct node *from) {
    const Orlop__Placement *how = p->def->def->placement;
    struct zones zones = {0};
    uint64_t a[SCORES], b[SCORES];
    score(p, to, &zones, a);
    score(p, from, &zones, b);
    for (size_t i = 0; i <= SPREADS_MAX; i++) {
        bool own = i == SPREADS_MAX;
        if (!own && (!how || i >= how->n_spread || is_alike(to, from, how->spread[i]))) continue;
        if (a[i] + 1 != b[i]) return a[i] + 1 < b[i];
    }
    if (a[SPREADS_MAX + 1] + WORTH_PERMILLE < b[SPREADS_MAX + 1]) return true;
    return a[SPREADS_MAX + 1] <= b[SPREADS_MAX + 1] && a[SCORES - 1] + 1 < b[SCORES - 1];
}

int place_search(const struct place *p, const struct node **ret, struct err *why) {
    char what[STAY_TEXT_MAX];
    const struct node *home = stay_home(p->s, p->svc, p->spec, p->def, p->slot, what), *best = NULL;
    struct err last = {0};
    uint64_t lowest[SCORES] = {0}, now[SCORES];
    struct zones zones = {0};
    bool best_lacks = false;
    size_t asked = 0;
    bool joined = place__is_joined(p); /* to ask each node costs services times nodes */
    void *value;
    for (size_t i = 0; map_next(&p->s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (!n->up || (home && home != n) || (p->only && p->only != n) || n == p->but) continue;
        asked++;
        if (place__takes(p, n, joined, &last) < 0) continue;
        score(p, n, &zones, now);
        bool lacks = place__lacks_limits(n, p->def);
        if (best && (lacks != best_lacks ? lacks : !is_better(now, lowest))) continue;
        best = n;
        best_lacks = lacks;
        memcpy(lowest, now, sizeof lowest);
    }
    if (!best && why && asked > 2) place__sum_up(p, &last);
    if (!best) return place__refuse(p, home, what, &last, why);
    *ret = best;
    return 0;
}

/* Why there is none, only the search can say. */
int place_pick(const struct place *p, const struct node **ret, struct err *why) {
    int r = p->loads ? fit_pick(p, ret) : -EAGAIN;
    return r == 0 || (r == -ENOSPC && !why) ? r : place_search(p, ret, why);
}
