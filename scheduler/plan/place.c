// SPDX-License-Identifier: Apache-2.0
#include "place.h"

#include <errno.h>

#include "fit.h"
#include "fit_misses.h"
#include "place_why.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"

/* --- score: lower is better ------------------------------------------------------------------ */

static bool is_alike(const struct node *a, const struct node *b, const char *spread) {
    const char *x = place__spread_label_value(a, spread), *y = place__spread_label_value(b, spread);
    return a == b || (x && y && str_eq(x, y)) || (!x && !y);
}

/* Tasks of SVC on N, with those of the plan. */
static uint32_t mates_on(const struct place *p, const struct service *svc, const struct node *n) {
    uint32_t mates = loads_planned_replicas(p->loads, n, svc);
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        mates += t->service == svc && place__counts_as_replica(t);
    }
    return mates;
}

/* Tasks of the service on the nodes like N, as SPREAD says. */
static uint32_t mates_alike(const struct place *p, const struct node *n, const char *spread) {
    uint32_t mates = 0; /* wraps until all are counted */
    list_each (it, &p->svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        mates += place__counts_as_replica(t) && is_alike(t->node, n, spread);
    }
    list_each (it, &p->s->nodes_changed) {
        const struct node *o = list_entry(it, struct node, changed);
        if (is_alike(o, n, spread)) mates += loads_planned_replicas(p->loads, o, p->svc);
    }
    return mates;
}

enum { HANDICAP, MISSES, SPREAD, NEAR = SPREAD + SPREADS_MAX, MATES, RANK, SCORES };
enum { ZONES_MAX = 16 };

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

static struct utilization filling_of(const struct place *p, const struct node *n) {
    const struct load more = loads_planned_on_node(p->loads, n);
    struct utilization f = place__utilization(n);
    load_add(&f.has, &more, 1);
    return f;
}

static uint64_t affinity_score(const struct place *p, const struct affinities *l,
                               const struct node *n) {
    uint64_t sum = PLACE_NEUTRAL;
    for (size_t i = 0; i < l->n_services; i++)
        if (mates_on(p, l->services[i].svc, n)) sum += l->services[i].avoid ? 1 : UINT64_MAX;
    return sum;
}

static void score(const struct place *p, const struct affinities *l, const struct node *n,
                  bool runs_here, struct zones *zones, uint64_t ret[static SCORES]) {
    const Orlop__Placement *how = p->def->def->placement;
    const struct utilization f = filling_of(p, n);
    uint32_t gpus = devices_gpu_load(p->def->def);
    ret[HANDICAP] = place__node_penalty(p, n);
    ret[MISSES] = place__count_unmet_affinities(l, n);
    for (size_t i = 0; i < SPREADS_MAX; i++)
        ret[SPREAD + i] = how && i < how->n_spread ? mates_in_zone(p, n, i, zones) : 0;
    ret[NEAR] = affinity_score(p, l, n);
    if (gpus)
        ret[NEAR] += devices_gpu_sharing(f.has.gpus + (runs_here ? 0 : gpus), devices_gpu_count(n));
    ret[MATES] = l->apart ? mates_on(p, p->svc, n) : 0;
    ret[RANK] = place__rank(&f, p->s->placing.pack);
}

static bool is_better(const uint64_t a[static SCORES], const uint64_t b[static SCORES]) {
    for (size_t i = 0; i < SCORES; i++)
        if (a[i] != b[i]) return a[i] < b[i];
    return false;
}

enum { WORTH_PERMILLE = 100 }; /* of a node's reservations: less is not worth a move */

static bool is_better_filled(const struct place *p, const struct node *to,
                             const struct node *from) {
    const struct utilization a = filling_of(p, to), b = filling_of(p, from);
    if (p->s->placing.pack)
        return place__is_open_for_packing(place__rank(&a, true)) &&
               place__rank(&a, true) <= place__rank(&b, true) &&
               (place__permille(&a) != place__permille(&b) || a.has.tasks >= b.has.tasks);
    if (place__permille(&a) + WORTH_PERMILLE < place__permille(&b)) return true;
    return place__permille(&a) <= place__permille(&b) && a.has.tasks + 1 < b.has.tasks;
}

/* The task is among the replicas that FROM has. */
bool place_is_better(const struct place *p, const struct node *to, const struct node *from) {
    const Orlop__Placement *how = p->def->def->placement;
    struct zones zones = {0};
    struct affinities l;
    uint64_t a[SCORES], b[SCORES];
    if (loads_sum_up(p->loads) < 0) return false;
    place__affinities(p, &l);
    score(p, &l, to, false, &zones, a);
    score(p, &l, from, true, &zones, b);
    for (size_t i = 0; how && i < how->n_spread && i < SPREADS_MAX; i++)
        a[SPREAD + i] += !is_alike(to, from, how->spread[i]);
    a[MATES] += l.apart;
    if (a[HANDICAP] > b[HANDICAP]) return false;
    for (size_t i = MISSES; i < RANK; i++)
        if (a[i] != b[i]) return a[i] < b[i];
    return is_better_filled(p, to, from);
}

/* Replicas on N, without those that are leaving or being replaced. */
static uint32_t mates_staying(const struct place *p, const struct node *n) {
    uint32_t mates = loads_planned_replicas(p->loads, n, p->svc);
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->service != p->svc || !rule_lives(t)) continue;
        const struct task *newest = t->newer ? state_newest(p->svc, t->slot) : NULL;
        mates += !newest || !rule_lives(newest);
    }
    return mates;
}

/* The criteria have the order of score(). Zones are not counted, which would scan the whole service
 * for each replica: a replica keeps its zone unless the revision changes the spread label. */
bool place_keeps_spread(const struct place *p, const struct task *old, const struct node *other) {
    const Orlop__Placement *how = p->def->def->placement, *before = old->def->def->placement;
    const struct node *n = old->node;
    struct affinities l;
    if (!n->up || rule_replicas(p->svc) < 2 || loads_sum_up(p->loads) < 0) return false;
    place__affinities(p, &l);
    if (place__node_penalty(p, n) != place__node_penalty(p, other) ||
        place__count_unmet_affinities(&l, n) != place__count_unmet_affinities(&l, other))
        return false;
    for (size_t i = 0; how && i < how->n_spread && i < SPREADS_MAX; i++)
        if (!is_alike(n, other, how->spread[i]))
            return before && i < before->n_spread && str_eq(before->spread[i], how->spread[i]);
    return l.apart && affinity_score(p, &l, n) == affinity_score(p, &l, other) &&
           mates_on(p, p->svc, other) && mates_staying(p, n) <= mates_staying(p, other);
}

int place_search(const struct place *p, const struct node **ret, struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    const struct node *home = rule_required_node(p->s, p->svc, p->spec, p->def, p->slot, what),
                      *best = NULL;
    struct err last = {0};
    uint64_t lowest[SCORES] = {0}, now[SCORES];
    struct zones zones = {0};
    struct affinities l;
    size_t asked = 0;
    bool joined = place__has_namespace_sharers(p);
    void *value;
    if (loads_sum_up(p->loads) < 0) return err_say(why, -ENOMEM, "out of memory");
    if (home && !home->up) return place__refuse(p, home, what, &last, why);
    place__affinities(p, &l);
    for (size_t i = 0; map_next(&p->s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (!n->up || (home && home != n) || (p->only && p->only != n) || n == p->but) continue;
        asked++;
        if (place__check_node(p, n, joined, &last) < 0) continue;
        score(p, &l, n, false, &zones, now);
        if (best && !is_better(now, lowest)) continue;
        best = n;
        memcpy(lowest, now, sizeof lowest);
    }
    if (!best && why &&
        asked > (devices_reserves(p->def->def) || p->def->def->n_device_requests ? 1 : 2))
        place__summarize_rejections(p, NULL, &last);
    if (!best) return place__refuse(p, home, what, &last, why);
    *ret = best;
    return 0;
}

int place_pick(const struct place *p, const struct node **ret, struct err *why) {
    int r = p->loads ? fit_pick(p, ret) : -EAGAIN;
    if (r == 0 || (r == -ENOSPC && !why)) return r;
    struct fit_miss *miss = r == -ENOSPC ? fit_find_cached_failure(p) : NULL;
    if (!miss) return place_search(p, ret, why); /* the index does not know the reason */
    struct err summary = {.code = -ENOSPC};
    place__summarize_rejections(p, &miss->tally, &summary);
    return place__refuse(p, NULL, "", &summary, why);
}
