// SPDX-License-Identifier: Apache-2.0
#include "fit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fit_misses.h"
#include "fit_query.h"
#include "proto/base/mem.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/swap_locks.h"

enum { LEAVES_A_MARK = 32 }; /* one mark costs as much as scanning this many leaves */
/* Tuned with tests/bench/place. */
enum { DENSE_NODES_PER_BUCKET = 8, DENSE_BUCKETS_PER_LEAF = 4 };

/* Per-node data for the current service. "Mates" are that service's replicas. */
struct local {
    uint16_t turn;       /* the entry is stale unless this equals fit.turn */
    int16_t mates, more; /* replicas on the node; how many of them this plan adds */
    int16_t near;        /* affinity penalty, relative to PLACE_NEUTRAL */
};

/* A heap entry for one class of equivalent nodes. */
struct head {
    uint32_t mates, class; /* mates: replicas in its zone of the second spread */
    uint64_t key;
};

/* The classes of one tier and one zone of the first spread. */
struct group {
    uint64_t worth; /* the tier, then the mates in the zone */
    struct head best;
    uint32_t zone;
    uint16_t first, n; /* its heap, in fit.heads */
};

struct fit {
    struct fit_nodes nodes;
    uint64_t plan;  /* the plan whose steps are applied to the rows */
    uint32_t steps; /* how many steps are applied */

    /* The service being placed, or NULL. */
    const struct service *svc;
    const struct spec_service *def;
    struct load one;
    struct affinities leanings;
    const struct fit_results *answers[FIT_QUERIES];
    uint32_t most; /* max_replicas_per_node; 0: unlimited */
    bool joined, has_ports, may_have_home, of_tenant, reserves;
    const struct mates *avoided[2 * LIMIT_AFFINITIES]; /* avoided services, looked up lazily */
    size_t n_avoided;
    bool is_new;     /* no replicas and no avoided services, so lookups can be skipped */
    bool has_locals; /* some entry of `locals` is current */
    uint16_t turn;
    struct local *locals;              /* by row */
    uint32_t *zone_mates[SPREADS_MAX]; /* by zone */

    uint32_t surprises; /* leaves whose true key was worse than the stored one */
    uint16_t *scanned;  /* by class: the turn in which all of its leaves were scanned */

    bool asked;  /* a pick was already attempted for this service */
    bool heaped; /* the heaps are built, and their keys are valid lower bounds */
    struct head *heads;
    struct group *groups;
    uint32_t n_groups;
    uint32_t picked;     /* the row at the top of the heaps; NO_ROW: unknown */
    uint32_t *penalties; /* scan_dense(), by column position: what replicas add to a plain key */
    uint32_t *scratch;   /* 3 for each row, and for one more */
    struct map misses;   /* fit_misses.h */
};
constexpr uint32_t NO_ROW = UINT32_MAX;

static void fit_free(struct fit *f) {
    fit_misses_clear(&f->misses);
    fit_nodes_fini(&f->nodes);
    for (size_t i = 0; i < SPREADS_MAX; i++) mem_free(f->zone_mates[i]);
    mem_free(f->penalties);
    mem_free(f->scratch);
    mem_free(f->groups);
    mem_free(f->heads);
    mem_free(f->scanned);
    mem_free(f->locals);
    mem_free(f);
}

static int create_index(struct state *s) {
    struct fit *f = s->derived.fit = mem_zalloc(sizeof *f);
    size_t n = map_len(&s->nodes) + 1;
    s->derived.fit_free = fit_free;
    if (!f || fit_nodes_init(&f->nodes, s) < 0) return -ENOMEM;
    f->locals = mem_array(n, sizeof *f->locals);
    f->scanned = mem_array(n, sizeof *f->scanned);
    f->heads = mem_array(n, sizeof *f->heads);
    f->groups = mem_array(n, sizeof *f->groups);
    f->penalties = mem_array(n + FIT_BLOCK, sizeof *f->penalties);
    if (!f->penalties) return -ENOMEM;
    f->scratch = mem_array(3 * n, sizeof *f->scratch);
    for (size_t i = 0; i < SPREADS_MAX; i++)
        if (!(f->zone_mates[i] = mem_array(n, sizeof(uint32_t)))) return -ENOMEM;
    return f->locals && f->scanned && f->heads && f->groups && f->scratch ? 0 : -ENOMEM;
}

/* --- replica counts by node and zone ---------------------------------------------------------- */

static inline struct local look_up_replica_counts(const struct fit *f, uint32_t row) {
    uint32_t number = f->nodes.number_of[row];
    int near = 0;
    for (size_t i = 0; i < f->n_avoided; i++)
        near += derived_mate(f->avoided[i], number)->count > 0;
    return (struct local){.turn = f->turn,
                          .mates = (int16_t) derived_mate(&f->svc->mates, number)->count,
                          .near = (int16_t) near};
}

static inline struct local replica_counts_on(const struct fit *f, uint32_t row) {
    if (f->locals[row].turn == f->turn) return f->locals[row];
    return f->is_new ? (struct local){.turn = f->turn} : look_up_replica_counts(f, row);
}

/* Returns KEY with its affinity and replica count fields replaced. */
static inline uint64_t key_with_penalties(uint64_t key, int near, uint16_t mates) {
    return (uint64_t) (uint8_t) (PLACE_NEUTRAL + near) << FIT_NEAR_SHIFT |
           (uint64_t) (mates & INT16_MAX) << FIT_MATES_SHIFT |
           (key & ((UINT64_C(1) << FIT_MATES_SHIFT) - 1));
}

/* Not inline, so that penalized_key() stays small for services without GPUs. */
__attribute__((noinline)) static int gpu_sharing_on(const struct fit *f, uint32_t row) {
    const struct fit_row *r = &f->nodes.rows[row];
    if (f->one.gpus == 1) return f->nodes.gpu_sharing[row];
    return (int) devices_gpu_sharing(r->filling.has.gpus + f->one.gpus, r->n_gpus);
}

/* Adds the current service's penalties to a leaf's KEY. */
__attribute__((always_inline)) static inline uint64_t penalized_key(const struct fit *f,
                                                                    uint64_t key) {
    const struct local l = replica_counts_on(f, fit_row_in(key));
    int sharing = f->one.gpus ? gpu_sharing_on(f, fit_row_in(key)) : 0;
    return key_with_penalties(key, l.near + sharing, f->leanings.apart ? (uint16_t) l.mates : 0);
}

static uint64_t penalized_key_of_row(const struct fit *f, uint32_t row) {
    uint64_t plain = fit_plain_key(&f->nodes, row);
    return plain == FIT_OUT ? plain : penalized_key(f, plain);
}

static uint32_t zone_of(const struct fit *f, size_t spread, uint32_t class) {
    const struct fit_results *a = f->answers[FIT_ZONE + spread];
    return a ? a->of_class[class] : 0;
}

static uint32_t replicas_in_zone(const struct fit *f, size_t spread, uint32_t class) {
    return f->zone_mates[spread][zone_of(f, spread, class)];
}

static void count_in_zones(struct fit *f, uint32_t class, uint32_t by) {
    for (size_t i = 0; i < SPREADS_MAX && f->answers[FIT_ZONE + i]; i++)
        f->zone_mates[i][zone_of(f, i, class)] += by;
}

static void adjust_replica_count(struct fit *f, uint32_t row, int32_t by) {
    struct local l = replica_counts_on(f, row);
    l.mates = (int16_t) (l.mates + by);
    l.more = (int16_t) (l.more + by);
    f->locals[row] = l;
    f->has_locals = true;
    count_in_zones(f, f->nodes.rows[row].class, (uint32_t) by);
}

/* Replicas on nodes that are down count for no zone. The service caches its counts per class if
 * that is smaller than its hash table. */
static int count_replicas_per_zone(struct fit *f, struct service *svc) {
    const struct fit_nodes *x = &f->nodes;
    const struct mates *m = &svc->mates;
    for (size_t i = 0; i < SPREADS_MAX; i++) {
        const struct fit_results *a = f->answers[FIT_ZONE + i];
        memset(f->zone_mates[i], 0, (a ? a->n_values : 1) * sizeof(uint32_t));
    }
    if (!f->answers[FIT_ZONE]) return 0;
    if (x->n_classes <= m->mask) {
        if (derived_count_replicas_by_class(svc, x->n_classes + 1) < 0) return -ENOMEM;
        for (size_t i = 0; i < SPREADS_MAX && f->answers[FIT_ZONE + i]; i++) {
            const uint16_t *zone = f->answers[FIT_ZONE + i]->of_class;
            for (uint32_t c = 0, n = x->n_classes; c < n; c++)
                f->zone_mates[i][zone[c]] += m->of_class[c];
        }
        return 0;
    }
    for (const struct mate *at = m->table; at <= m->table + m->mask; at++)
        if (at->count && x->class_of[at->node] < x->n_classes)
            count_in_zones(f, x->class_of[at->node], at->count);
    return 0;
}

/* An avoided service only makes a node worse than its stored key, so the penalty can wait until the
 * node reaches the top of the heap. */
static bool can_look_up_lazily(const struct fit *f, const struct loads *l, size_t leaning) {
    return f->leanings.services[leaning].avoid &&
           !loads_last_step_of(l, f->leanings.services[leaning].svc);
}

static int init_replica_counts(struct fit *f, const struct loads *l, struct service *svc) {
    if (derived_build_replica_counts(svc) < 0 || count_replicas_per_zone(f, svc) < 0)
        return -ENOMEM;
    if (!++f->turn) {
        memset(f->locals, 0, f->nodes.n_rows * sizeof *f->locals);
        f->turn++;
    }
    f->has_locals = false;
    f->n_avoided = 0;
    for (size_t i = 0; i < f->leanings.n_services; i++) {
        struct service *other = f->leanings.services[i].svc;
        if (derived_build_replica_counts(other) < 0) return -ENOMEM;
        if (can_look_up_lazily(f, l, i)) f->avoided[f->n_avoided++] = &other->mates;
    }
    f->is_new = !svc->mates.used && !f->n_avoided;
    for (uint32_t i = loads_last_step_of(l, svc); i; i = l->steps[i - 1].before)
        adjust_replica_count(f, f->nodes.row_of[l->steps[i - 1].node->number], l->steps[i - 1].by);
    return 0;
}

/* A preferred service makes a node better than its stored key, so the leaf must be updated at
 * once. */
static void apply_affinity_to_row(struct fit *f, uint32_t row, bool avoid) {
    struct local here = replica_counts_on(f, row);
    here.near = (int16_t) (here.near + (avoid ? 1 : -1));
    f->locals[row] = here;
    f->has_locals = true;
    if (here.near < 0 || f->nodes.rows[row].marked)
        fit_nodes_override_key(&f->nodes, row, penalized_key_of_row(f, row));
}

static void apply_service_affinity(struct fit *f, const struct loads *l, const struct service *svc,
                                   bool avoid) {
    enum { NOTED = 1 << 30 }; /* added to the count of each row listed in ROWS */
    const struct fit_nodes *x = &f->nodes;
    const struct mates *m = &svc->mates;
    uint32_t *of_row = f->scratch, *rows = of_row + x->n_rows, n = 0;
    memset(of_row, 0, x->n_rows * sizeof *of_row);
    for (const struct mate *at = m->table; at <= m->table + m->mask; at++)
        if (at->count) of_row[rows[n++] = x->row_of[at->node]] = NOTED + at->count;
    for (uint32_t i = loads_last_step_of(l, svc); i; i = l->steps[i - 1].before) {
        uint32_t row = x->row_of[l->steps[i - 1].node->number];
        if (!of_row[row]) of_row[rows[n++] = row] = NOTED;
        of_row[row] += (uint32_t) l->steps[i - 1].by;
    }
    for (uint32_t i = 0; i < n; i++)
        if (of_row[rows[i]] != NOTED) apply_affinity_to_row(f, rows[i], avoid);
}

static bool has_host_port(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_ports; i++)
        if (def->ports[i]->host) return true;
    return false;
}

static int select_service(struct fit *f, const struct place *p, bool joined) {
    const Orlop__Service *def = p->def->def;
    struct affinities *l = &f->leanings;
    place__affinities(p, l);
    f->svc = p->svc;
    f->one = load_of(p->def);
    int r = fit_query(&f->nodes, p, l, f->answers);
    if (!r) r = init_replica_counts(f, p->loads, (struct service *) (uintptr_t) p->svc);
    if (r < 0) return r;
    fit_nodes_reset_keys(&f->nodes);
    for (size_t i = 0; i < l->n_services; i++)
        if (!can_look_up_lazily(f, p->loads, i))
            apply_service_affinity(f, p->loads, l->services[i].svc, l->services[i].avoid);
    f->def = p->def;
    f->reserves = devices_reserves(def);
    f->most = def->placement ? def->placement->max_replicas_per_node : 0;
    f->joined = joined;
    f->of_tenant = p->svc->app->owner.set;
    f->has_ports = has_host_port(def);
    f->may_have_home = joined || def->n_mounts || def->n_devices || def->n_device_requests ||
                       data_may_be_in_tasks(p->svc, p->def) ||
                       snaps_find_app_swap(p->s, p->svc->app->name);
    f->surprises = 0;
    f->asked = f->heaped = false;
    return 0;
}

/* --- heaps ----------------------------------------------------------------------------------- */

static bool head_less(const struct head *a, const struct head *b) {
    return (a->mates < b->mates) | ((a->mates == b->mates) & (a->key < b->key));
}

static bool group_less(const struct group *a, const struct group *b) {
    return (a->worth < b->worth) | ((a->worth == b->worth) & head_less(&a->best, &b->best));
}

/* Sifts down the item at I after its key has increased. */
#define SINK(name, type, less)                                                                     \
    static void name(type *heap, uint32_t n, uint32_t i) {                                         \
        const type item = heap[i];                                                                 \
        for (uint32_t next; (next = 2 * i + 1) < n; i = next) {                                    \
            if (next + 1 < n) next += less(&heap[next + 1], &heap[next]);                          \
            if (!less(&heap[next], &item)) break;                                                  \
            heap[i] = heap[next];                                                                  \
        }                                                                                          \
        heap[i] = item;                                                                            \
    }
SINK(sink_head, struct head, head_less)
SINK(sink_group, struct group, group_less)

static uint64_t best_key_if_allowed(const struct fit *f, uint32_t class) {
    const struct fit_results *allows = f->answers[FIT_ALLOWS];
    if (allows && !allows->of_class[class]) return FIT_OUT;
    return fit_root(&f->nodes, class);
}

static inline uint64_t tier_and_zone_cost(const struct fit *f, uint32_t class) {
    const struct fit_results *tiers = f->answers[FIT_TIER];
    return index_pair(tiers ? tiers->of_class[class] : 0, replicas_in_zone(f, 0, class));
}

/* RET receives each class's group index plus 1, or 0 if the class has no eligible node. */
static void group_classes_by_tier_zone(struct fit *f, uint32_t *ret) {
    const struct fit_results *zones = f->answers[FIT_ZONE];
    uint32_t *of_zone = ret + f->nodes.n_rows + 1,
             *next = of_zone + f->nodes.n_rows + 1; /* as RET */
    memset(of_zone, 0, (zones ? zones->n_values : 1) * sizeof *of_zone);
    f->n_groups = 0;
    for (uint32_t c = 0; c < f->nodes.n_classes; c++) {
        ret[c] = 0;
        if (best_key_if_allowed(f, c) == FIT_OUT) continue;
        uint32_t zone = zone_of(f, 0, c), g = of_zone[zone];
        uint64_t worth = tier_and_zone_cost(f, c);
        while (g && f->groups[g - 1].worth != worth) g = next[g];
        if (!g) {
            f->groups[f->n_groups] = (struct group){.worth = worth, .zone = zone};
            g = ++f->n_groups;
            next[g] = of_zone[zone];
            of_zone[zone] = g;
        }
        f->groups[g - 1].n++;
        ret[c] = g;
    }
}

static void prefetch_row(const struct fit *f, uint64_t key) {
    fit_prefetch(&f->nodes, fit_row_in(key));
    expect(&f->locals[fit_row_in(key)]);
}

static void heapify_group(struct fit *f, struct group *g) {
    for (uint32_t k = g->n / 2u; k--;) sink_head(&f->heads[g->first], g->n, k);
    g->best = f->heads[g->first];
}

static void make_heaps(struct fit *f) {
    uint32_t *group_of = f->scratch, first = 0;
    group_classes_by_tier_zone(f, group_of);
    for (uint32_t i = 0; i < f->n_groups; i++) {
        f->groups[i].first = (uint16_t) first;
        first += f->groups[i].n;
        f->groups[i].n = 0;
    }
    for (uint32_t c = 0; c < f->nodes.n_classes; c++) {
        if (!group_of[c]) continue;
        struct group *g = &f->groups[group_of[c] - 1];
        f->heads[g->first + g->n++] =
            (struct head){replicas_in_zone(f, 1, c), c, best_key_if_allowed(f, c)};
        prefetch_row(f, best_key_if_allowed(f, c));
    }
    for (uint32_t i = 0; i < f->n_groups; i++) heapify_group(f, &f->groups[i]);
    for (uint32_t i = f->n_groups / 2; i--;) sink_group(f->groups, f->n_groups, i);
    f->heaped = true;
}

/* scan() in the usual case: only the service's own replicas count. */
static inline uint64_t scan_class_own_replicas(const struct fit *f, const struct fit_class *c,
                                               uint64_t best) {
    const struct fit_vertex *leaves = &f->nodes.twigs[c->tree + c->n], least = fit_least(&f->one);
    const struct mates own = f->svc->mates;
    for (const struct fit_vertex *t = leaves; t < leaves + c->n; t++) {
        if (t->key >= best) continue;
        uint64_t mates = derived_mate(&own, f->nodes.number_of[fit_row_in(t->key)])->count;
        uint64_t key = t->key | (mates & INT16_MAX) << FIT_MATES_SHIFT;
        if (key < best && !fit_lacks(t, &least)) best = key;
    }
    return best;
}

static uint64_t scan_class_all_penalties(const struct fit *f, const struct fit_class *c,
                                         uint64_t best) {
    const struct fit_vertex *leaves = &f->nodes.twigs[c->tree + c->n], least = fit_least(&f->one);
    /* The GPU sharing penalty gives a lower bound of the key, unless a preferred service offsets it. */
    const uint8_t *sharing = f->one.gpus && !f->has_locals ? f->nodes.gpu_sharing : NULL;
    for (const struct fit_vertex *t = leaves; t < leaves + c->n; t++) {
        uint64_t key = t->key;
        if (key >= best) continue;
        if (sharing) key = key_with_penalties(key, sharing[fit_row_in(key)], 0);
        if (key >= best || fit_lacks(t, &least)) continue;
        key = penalized_key(f, t->key);
        best = key < best ? key : best;
    }
    return best;
}

/* The lowest true key of the leaves of CLASS that may have room, or BEST if that is lower. Changes no leaf. */
static inline uint64_t scan_class_for_best_key(const struct fit *f, uint32_t class, uint64_t best) {
    const struct fit_class *c = &f->nodes.classes[class];
    bool own_alone = f->leanings.apart && !f->n_avoided && !f->has_locals && !f->one.gpus;
    return own_alone ? scan_class_own_replicas(f, c, best) : scan_class_all_penalties(f, c, best);
}

/* If nearly every node has replicas, marking each leaf is too expensive for a few placements. So
 * each class is scanned once before marking continues. */
static bool is_worth_a_scan(struct fit *f, const struct head *h) {
    if (h->key != fit_root(&f->nodes, h->class) || penalized_key(f, h->key) == h->key) return false;
    if (++f->surprises <= f->nodes.classes[h->class].n / LEAVES_A_MARK ||
        f->scanned[h->class] == f->turn)
        return false;
    f->scanned[h->class] = f->turn;
    return true;
}

/* Returns H's key if it is exact, otherwise a new lower bound. */
static uint64_t refresh_key(struct fit *f, const struct head *h) {
    struct fit_nodes *x = &f->nodes;
    uint32_t row = fit_row_in(h->key);
    if (is_worth_a_scan(f, h)) return scan_class_for_best_key(f, h->class, FIT_OUT);
    if (!fit_has_room(&x->rows[row], &f->one)) return fit_nodes_search(x, h->class, &f->one);
    uint64_t leaf = fit_leaf(x, row), key = leaf == FIT_OUT ? leaf : penalized_key(f, leaf);
    if (key == h->key) return key;
    if (leaf == h->key) fit_nodes_override_key(x, row, key);
    return fit_root(x, h->class);
}

/* Refreshes the top group once. Returns true if its top entry is exact, and so the best overall. */
static bool refine_top_group(struct fit *f) {
    struct group *g = &f->groups[0];
    struct head *heap = &f->heads[g->first];
    const struct head now = {replicas_in_zone(f, 1, heap->class), heap->class,
                             refresh_key(f, heap)};
    uint64_t worth = index_pair((uint32_t) (g->worth >> 32), f->zone_mates[0][g->zone]);
    if (now.key == heap->key && now.mates == heap->mates && worth == g->worth) return true;
    if (now.key != FIT_OUT) prefetch_row(f, now.key);
    *heap = now.key == FIT_OUT ? heap[--g->n] : now;
    if (g->n) {
        sink_head(heap, g->n, 0);
        g->worth = worth;
        g->best = *heap;
    } else {
        *g = f->groups[--f->n_groups];
    }
    if (f->n_groups > 1) sink_group(f->groups, f->n_groups, 0);
    return false;
}

/* --- without heaps --------------------------------------------------------------------------- */

/* Lists the classes that the service may use. Returns their number. */
static uint32_t list_allowed_classes(const struct fit *f, uint32_t *restrict ret) {
    const struct fit_results *allows = f->answers[FIT_ALLOWS];
    uint32_t n = 0;
    for (uint32_t c = 0, all = f->nodes.n_classes; c < all; c++) {
        ret[n] = c;
        n += allows ? allows->of_class[c] : 1;
    }
    return n;
}

/* Keeps those of the N CLASSES whose result of the query BY (NULL: all) has the lowest cost. COSTS NULL: the
 * result is the cost. */
static uint32_t keep_lowest_cost_classes(uint32_t *restrict classes, uint32_t n,
                                         const struct fit_results *by, const uint32_t *costs) {
    uint32_t lowest = UINT32_MAX, kept = 0;
    if (!by) return n;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t class = classes[i],
                 cost = costs ? costs[by->of_class[class]] : by->of_class[class];
        kept = cost < lowest ? 0 : kept;
        lowest = cost < lowest ? cost : lowest;
        classes[kept] = class;
        kept += cost == lowest;
    }
    return kept;
}

/* Whether the service and those that it avoids are on so many nodes that copying their hash tables into an array costs
 * less than the lookups for N classes would. */
static bool prefers_dense_scan(const struct fit *f, uint32_t n) {
    const struct fit_nodes *x = &f->nodes;
    uint64_t buckets = f->svc->mates.mask, leaves = (uint64_t) x->n_rows * n / x->n_classes;
    if (!x->columns || !f->leanings.apart || f->has_locals || f->one.gpus) return false;
    for (size_t i = 0; i < f->n_avoided; i++) buckets += f->avoided[i]->mask;
    return buckets * DENSE_NODES_PER_BUCKET >= x->last_number &&
           buckets <= leaves * DENSE_BUCKETS_PER_LEAF;
}

static void fill_penalties(const struct fit *f, uint32_t *restrict ret) {
    const struct mates own = f->svc->mates;
    const uint16_t *position = f->nodes.columns->position_of;
    memset(ret, 0, f->nodes.n_rows * sizeof *ret);
    for (const struct mate *at = own.table; at <= own.table + own.mask; at++)
        ret[position[at->node]] = at->count & INT16_MAX;
    for (size_t i = 0; i < f->n_avoided; i++) {
        const struct mates m = *f->avoided[i];
        for (const struct mate *at = m.table; at <= m.table + m.mask; at++)
            ret[position[at->node]] += (uint32_t) (at->count > 0)
                                       << (FIT_NEAR_SHIFT - FIT_MATES_SHIFT);
    }
}

/* Has the top bit set if the leaf at position AT lacks room. A difference, unlike a comparison, vectorizes well. */
static inline uint32_t shortfall(const struct fit_columns *c, size_t at, struct fit_vertex least) {
    return (c->cpu_millis[at] - least.cpu_millis) | (c->memory_mib[at] - least.memory_mib);
}

/* False if none of the first N leaves of the block at position AT has room and a true key below BEST. */
static inline bool block_may_improve(const struct fit *f, size_t at, uint32_t n,
                                     struct fit_vertex least, uint64_t best) {
    const struct fit_columns *c = f->nodes.columns;
    uint32_t limit = (uint32_t) (best >> FIT_COLUMN_SHIFT) + 1, signs = 0;
#pragma GCC unroll 4
    for (uint32_t i = 0; i < FIT_BLOCK; i++) {
        uint32_t penalty = f->penalties[at + i] << (FIT_MATES_SHIFT - FIT_COLUMN_SHIFT);
        signs |= (i - n) & (c->key[at + i] + penalty - limit) & ~shortfall(c, at + i, least);
    }
    return signs >> 31;
}

static inline uint64_t scan_block(const struct fit *f, size_t at, uint32_t n,
                                  struct fit_vertex least, uint64_t best) {
    const struct fit_columns *c = f->nodes.columns;
    if (n > FIT_BLOCK / 4 && !block_may_improve(f, at, n, least, best)) return best;
    for (size_t i = at; i < at + n; i++) {
        uint64_t out = (c->whole_key[i] == FIT_OUT) | shortfall(c, i, least) >> 31;
        uint64_t key = (c->whole_key[i] + ((uint64_t) f->penalties[i] << FIT_MATES_SHIFT)) | -out;
        best = key < best ? key : best;
    }
    return best;
}

/* scan() of N CLASSES, in ascending order, if prefers_dense_scan(). Unlike hash probes, it has no unpredictable branch per leaf. */
static uint64_t scan_dense(struct fit *f, const uint32_t *classes, uint32_t n) {
    const struct fit_nodes *x = &f->nodes;
    struct fit_vertex least = fit_least(&f->one);
    uint64_t best = FIT_OUT;
    least.cpu_millis = fit_column_value(least.cpu_millis);
    least.memory_mib = fit_column_value(least.memory_mib);
    fill_penalties(f, f->penalties);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t at = fit_position(&x->classes[classes[i]]);
        if (classes[n - 1] - classes[i] == n - 1 - i) i = n - 1; /* the rest are adjacent */
        uint32_t end = fit_position(&x->classes[classes[i]]) + x->classes[classes[i]].n;
        for (; at + FIT_BLOCK < end; at += FIT_BLOCK)
            best = scan_block(f, at, FIT_BLOCK, least, best);
        best = scan_block(f, at, end - at, least, best);
    }
    return best;
}

/* If this holds for the lowest KEY of a class, a scan of the class would find nothing better. */
static inline bool fits_without_penalty(const struct fit *f, uint64_t key) {
    return penalized_key(f, key) == key && fit_has_room(&f->nodes.rows[fit_row_in(key)], &f->one);
}

/* scan() of N CLASSES. FIRST, the most promising one, lets most others be skipped. */
static uint64_t scan_sparse(const struct fit *f, const uint32_t *classes, uint32_t n,
                            uint32_t first) {
    uint64_t best = scan_class_for_best_key(f, first, FIT_OUT);
    for (uint32_t i = 0; i < n; i++) {
        uint64_t root = fit_root(&f->nodes, classes[i]);
        if (root >= best || classes[i] == first) continue;
        best = fits_without_penalty(f, root) ? root : scan_class_for_best_key(f, classes[i], best);
    }
    return best;
}

/* Avoids building heaps for one replica. Returns the best row that may fit in the best tier and zones, or NO_ROW. */
static uint32_t best_row(struct fit *f) {
    const struct fit_nodes *x = &f->nodes;
    uint32_t *classes = f->scratch, n = list_allowed_classes(f, classes);
    uint64_t best = FIT_OUT;
    n = keep_lowest_cost_classes(classes, n, f->answers[FIT_TIER], NULL);
    for (size_t i = 0; i < SPREADS_MAX; i++)
        n = keep_lowest_cost_classes(classes, n, f->answers[FIT_ZONE + i], f->zone_mates[i]);
    for (uint32_t i = 0; i < n; i++)
        best = fit_root(x, classes[i]) < best ? fit_root(x, classes[i]) : best;
    if (best == FIT_OUT) return NO_ROW;
    const struct fit_row *top = &x->rows[fit_row_in(best)];
    if (fits_without_penalty(f, best)) return fit_row_in(best);
    best = prefers_dense_scan(f, n) ? scan_dense(f, classes, n)
                                    : scan_sparse(f, classes, n, top->class);
    return best == FIT_OUT ? NO_ROW : fit_row_in(best);
}

/* --- the plan's steps ------------------------------------------------------------------------ */

static bool has_affinity_to(const struct fit *f, const struct service *svc) {
    for (size_t i = 0; i < f->leanings.n_services; i++)
        if (f->leanings.services[i].svc == svc) return true;
    return false;
}

/* The heaps stay valid if the step adds a replica to the picked node: that node is at the top, and
 * no other has improved. */
static void apply_load_step(struct fit *f, const struct load_step *s) {
    struct fit_nodes *x = &f->nodes;
    bool own = f->svc && s->svc == f->svc && s->def == f->def;
    bool picked = f->picked != NO_ROW && x->rows[f->picked].node == s->node;
    uint32_t row = picked ? f->picked : x->row_of[s->node->number];
    const struct load one = own ? f->one : load_of_step(s);
    f->picked = NO_ROW;
    fit_nodes_add_load(x, row, &one, s->by);
    if (f->svc && has_affinity_to(f, s->svc)) f->svc = NULL;
    if (!f->svc) return;
    if (s->svc == f->svc) adjust_replica_count(f, row, s->by);
    uint64_t key = penalized_key_of_row(f, row);
    fit_nodes_override_key(x, row, key);
    f->heaped &= own && picked && s->by > 0;
    if (f->heaped && key < f->groups[0].best.key)
        f->groups[0].best.key = f->heads[f->groups[0].first].key = key;
}

static void sync_with_plan(struct fit *f, struct state *s, const struct place *p) {
    struct loads *l = p->loads;
    if (!l->plan) l->plan = ++s->derived.plans;
    if (f->plan != l->plan || !list_empty(&s->derived.stirred)) {
        if (map_len(&f->misses) && !list_empty(&s->derived.stirred)) fit_misses_clear(&f->misses);
        fit_nodes_sync(&f->nodes, s);
        f->plan = l->plan;
        f->steps = 0;
        f->svc = NULL;
        f->picked = NO_ROW;
    }
    if (f->svc != p->svc || f->def != p->def) f->svc = NULL;
    while (f->steps < l->n) apply_load_step(f, &l->steps[f->steps++]);
}

/* --- the choice ------------------------------------------------------------------------------ */

/* Checks the rules that depend on the node's tasks. `mates` is an upper bound of the replicas that
 * count towards max_replicas_per_node. */
static bool passes_task_rules(const struct fit *f, const struct place *p, uint32_t row) {
    if (f->of_tenant && place__check_tenant_quota(p, f->nodes.rows[row].node, NULL) < 0)
        return false;
    if (f->reserves &&
        loads_check_reservations(p->loads, f->nodes.rows[row].node, p->def, p->claimant, NULL) < 0)
        return false;
    if (!f->most && !f->has_ports && !f->joined) return true;
    const struct local l = replica_counts_on(f, row);
    bool full = f->most && l.mates >= (int64_t) f->most;
    if (full && l.mates == l.more) return false;
    if (!full && !f->has_ports && !f->joined) return true;
    return place__check_except_capacity(p, f->nodes.rows[row].node, (uint32_t) l.more, f->joined,
                                        NULL) == 0;
}

/* Fast path: the best-ranked node usually accepts the task. Returns NULL if the heaps are
 * needed. */
static const struct node *pick_without_heaps(struct fit *f, const struct place *p) {
    f->asked = true;
    f->picked = best_row(f);
    if (f->picked == NO_ROW) return NULL;
    const struct fit_row *r = &f->nodes.rows[f->picked];
    bool takes =
        r->node != p->but && fit_has_room(r, &f->one) && passes_task_rules(f, p, f->picked);
    return takes ? r->node : NULL;
}

static const struct node *pick_best_node(struct fit *f, const struct place *p) {
    struct fit_nodes *x = &f->nodes;
    const struct node *n = f->asked ? NULL : pick_without_heaps(f, p);
    uint32_t but = NO_ROW;
    if (n) return n;
    if (!f->heaped) make_heaps(f);
    for (f->picked = NO_ROW; f->n_groups && f->picked == NO_ROW;) {
        if (!refine_top_group(f)) continue;
        uint32_t row = fit_row_in(f->groups[0].best.key);
        if (x->rows[row].node == p->but) but = row;
        if (row != but && passes_task_rules(f, p, row))
            f->picked = row;
        else
            fit_nodes_override_key(x, row, FIT_OUT);
    }
    if (but != NO_ROW) { /* excluded for this pick only */
        fit_nodes_override_key(x, but, penalized_key_of_row(f, but));
        f->heaped = false;
    }
    return f->picked == NO_ROW ? NULL : x->rows[f->picked].node;
}

static int check_only_candidate(const struct place *p, const struct node *sole, bool joined) {
    if ((p->only && p->only != sole) || p->but == sole || !sole->up) return -EAGAIN;
    if (loads_sum_up(p->loads) < 0) return -ENOMEM;
    return place__check_node(p, sole, joined, NULL) == 0 ? 0 : -ENOSPC;
}

static int prepare_index(struct state *s, const struct place *p, bool joined) {
    int r = s->derived.fit ? 0 : create_index(s);
    if (!r) sync_with_plan(s->derived.fit, s, p);
    if (!r && !s->derived.fit->svc) r = select_service(s->derived.fit, p, joined);
    if (r < 0) derived_invalidate(s);
    return r;
}

/* Only P's resources and constraints decide where it fits, and the plan has not changed any node. */
static bool is_miss_cacheable(const struct place *p) {
    const Orlop__Service *def = p->def->def;
    return !p->loads->n && !p->only && !p->but && !p->claimant && !p->svc->app->owner.set &&
           !(def->placement && def->placement->max_replicas_per_node) && !has_host_port(def) &&
           !place__has_namespace_sharers(p) && !snaps_find_app_swap(p->s, p->svc->app->name) &&
           !place__required_node(p, false);
}

struct fit_miss *fit_find_cached_failure(const struct place *p) {
    const struct derived *d = &p->s->derived;
    if (!d->fit || !map_len(&d->fit->misses) || !list_empty(&d->stirred)) return NULL;
    return is_miss_cacheable(p) ? fit_misses_find(&d->fit->misses, p) : NULL;
}

/* Switching to another service is mostly cache misses. Prefetching lets them overlap. */
static void prefetch_service(const struct place *p) {
    enum { CACHE_LINE = 64 };
    const Orlop__Service *def = p->def->def;
    for (size_t at = 0; at < sizeof *def; at += CACHE_LINE) expect((const char *) def + at);
    expect(&p->def->task_bytes);
    expect(p->svc->mates.table);
    expect(p->svc->mates.of_class);
    expect(def->placement);
    if (def->resources) expect(&def->resources->cpu_reservation_millis);
}

int fit_pick(const struct place *p, const struct node **ret) {
    struct state *s = p->svc->app->state;
    const struct fit *f = s->derived.fit;
    bool same = f && f->plan == p->loads->plan && f->svc == p->svc && f->def == p->def;
    if (!same) prefetch_service(p);
    bool joined = same ? f->joined : place__has_namespace_sharers(p);
    const struct node *home = same && !f->may_have_home ? NULL : place__required_node(p, joined);
    *ret = home ? home : p->only;
    if (*ret) return check_only_candidate(p, *ret, joined);
    if (!map_len(&s->nodes)) return -EAGAIN;
    if (f && map_len(&f->misses) && fit_find_cached_failure(p)) return -ENOSPC;
    int r = prepare_index(s, p, joined);
    if (r < 0) return r;
    *ret = pick_best_node(s->derived.fit, p);
    if (*ret) return 0;
    /* With fewer nodes, the explanation names a node instead of counting them. */
    if (s->derived.fit->nodes.n_up > 2 && is_miss_cacheable(p))
        fit_misses_add(&s->derived.fit->misses, p);
    return s->derived.fit->nodes.n_up > (p->but && p->but->up) ? -ENOSPC : -EAGAIN;
}
