// SPDX-License-Identifier: Apache-2.0
#include "fit.h"

#include <errno.h>

#include "runtime/base/map.h"
#include "runtime/base/mem.h"
#include "scheduler/state/rules.h"

enum { COLUMNS_MAX = 16 }; /* kept: a number for each node */

/* A node, in the order of joining: that breaks ties. */
struct row {
    const struct node *node;
    uint64_t filling; /* thousandths, then tasks; OUT: it takes nothing */
    uint32_t mates;   /* of the service at hand */
    uint32_t group;   /* while the groups are made */
};
#define OUT UINT64_MAX

/* A row's place in a heap, lower is better. */
struct worth {
    uint32_t mates, row;
    uint64_t filling;
};

/* Nodes whose spreads have the same values, and that lack the same. */
struct group {
    bool lacks;
    uint32_t zone[SPREADS_MAX];
    uint32_t mates[SPREADS_MAX]; /* in those zones, when it was last looked at */
    struct worth best;           /* likewise */
    uint32_t first, n;           /* its heap, in fit.heap */
};

/* The nodes' values for a spread, as numbers from 0; those without one have the same. */
struct column {
    uint32_t n_zones;
    uint32_t zones[]; /* by row */
};

struct fit {
    struct row *rows;
    uint32_t n_rows, n_up;
    uint32_t *row_of;   /* number of a node -> its row */
    struct map columns; /* spread -> struct column */

    /* The replicas that are being placed. NULL: none. */
    const struct service *svc;
    const struct spec_service *def;
    struct worth *heap;
    struct group *groups; /* a heap as well */
    uint32_t n_groups, cap_groups;
    const struct column *spread[SPREADS_MAX];
    uint32_t *zone_mates[SPREADS_MAX];
};

static void forget_columns(struct fit *f) {
    void *column;
    for (size_t i = 0; map_next(&f->columns, &i, NULL, &column);) mem_free(column);
    map_fini(&f->columns);
}

void fit_free(struct fit *f) {
    if (!f) return;
    forget_columns(f);
    for (size_t i = 0; i < SPREADS_MAX; i++) mem_free(f->zone_mates[i]);
    mem_free(f->groups);
    mem_free(f->heap);
    mem_free(f->row_of);
    mem_free(f->rows);
    mem_free(f);
}

/* --- heaps ----------------------------------------------------------------------------------- */

static bool worth_less(const struct worth *a, const struct worth *b) {
    if (a->mates != b->mates) return a->mates < b->mates;
    return a->filling != b->filling ? a->filling < b->filling : a->row < b->row;
}

static bool group_less(const struct group *a, const struct group *b) {
    if (a->lacks != b->lacks) return b->lacks;
    for (size_t i = 0; i < SPREADS_MAX; i++)
        if (a->mates[i] != b->mates[i]) return a->mates[i] < b->mates[i];
    return worth_less(&a->best, &b->best);
}

/* The item at I has become worse: it goes down. */
#define SINK(name, type, less)                                                                     \
    static void name(type *heap, uint32_t n, uint32_t i) {                                         \
        const type item = heap[i];                                                                 \
        for (uint32_t next; (next = 2 * i + 1) < n; i = next) {                                    \
            if (next + 1 < n && less(&heap[next + 1], &heap[next])) next++;                        \
            if (!less(&heap[next], &item)) break;                                                  \
            heap[i] = heap[next];                                                                  \
        }                                                                                          \
        heap[i] = item;                                                                            \
    }
SINK(sink_worth, struct worth, worth_less)
SINK(sink_group, struct group, group_less)

/* --- all nodes ------------------------------------------------------------------------------- */

static uint64_t filling_of(const struct loads *l, const struct node *n) {
    if (!n->up || n->mode != ORLOP__NODE_MODE__NODE_ACTIVE) return OUT;
    struct filling f = place__filling(l, n);
    return f.permille << 32 | (uint32_t) f.tasks;
}

static int make(const struct state *s, struct loads *l) {
    struct fit *f = mem_zalloc(sizeof *f);
    void *value;
    uint32_t last = 0;
    if (!f) return -ENOMEM;
    f->rows = mem_array(map_len(&s->nodes) + 1, sizeof *f->rows);
    for (size_t i = 0; f->rows && map_next(&s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        f->rows[f->n_rows++] = (struct row){.node = n, .filling = filling_of(l, n)};
        f->n_up += n->up;
        if (n->number > last) last = n->number;
    }
    f->row_of = mem_array((size_t) last + 1, sizeof *f->row_of);
    f->heap = mem_array((size_t) f->n_rows + 1, sizeof *f->heap);
    if (!f->rows || !f->row_of || !f->heap) {
        fit_free(f);
        return -ENOMEM;
    }
    for (uint32_t i = 0; i < f->n_rows; i++) f->row_of[f->rows[i].node->number] = i;
    l->fit = f;
    return 0;
}

void fit_note(struct loads *l, const struct node *n, const struct service *svc, int by) {
    struct fit *f = l->fit;
    if (!f) return;
    uint32_t row = f->row_of[n->number];
    f->rows[row].filling = filling_of(l, n);
    if (by < 0) f->svc = NULL; /* the node has become better */
    if (!f->svc || svc != f->svc) return;
    f->rows[row].mates++;
    for (size_t i = 0; i < SPREADS_MAX; i++)
        if (f->spread[i]) f->zone_mates[i][f->spread[i]->zones[row]]++;
}

/* --- the replicas at hand -------------------------------------------------------------------- */

static void count_mates(struct fit *f, const struct place *p) {
    bool more = place__has_mates(p->loads, p->svc);
    for (uint32_t i = 0; i < f->n_rows; i++)
        f->rows[i].mates = more ? place__more_mates(p->loads, f->rows[i].node, p->svc) : 0;
    list_each (it, &p->svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (place__is_mate(t)) f->rows[f->row_of[t->node->number]].mates++;
    }
}

static int number_zones(const struct fit *f, const char *spread, struct column *c) {
    struct map seen = {0};
    int r = map_set(&seen, "\n", (void *) 1); /* no label has this value */
    for (uint32_t i = 0; i < f->n_rows && !r; i++) {
        const char *value = place__label(f->rows[i].node, spread);
        uintptr_t zone = value ? (uintptr_t) map_get(&seen, value) : 1;
        if (!zone) r = map_set(&seen, value, (void *) (zone = map_len(&seen) + 1));
        c->zones[i] = (uint32_t) zone - 1;
    }
    c->n_zones = (uint32_t) map_len(&seen);
    map_fini(&seen);
    return r;
}

static int column_of(struct fit *f, const char *spread, const struct column **ret) {
    struct column *c = map_get(&f->columns, spread);
    *ret = c;
    if (c) return 0;
    c = mem_alloc(sizeof *c + f->n_rows * sizeof *c->zones);
    if (!c || number_zones(f, spread, c) < 0 || map_set(&f->columns, spread, c) < 0) {
        mem_free(c);
        return -ENOMEM;
    }
    *ret = c;
    return 0;
}

static int look_at_spreads(struct fit *f, const struct place *p) {
    const Orlop__Placement *how = p->def->def->placement;
    if (map_len(&f->columns) >= COLUMNS_MAX) forget_columns(f);
    for (size_t i = 0; i < SPREADS_MAX; i++) {
        f->spread[i] = NULL;
        if (!how || i >= how->n_spread) continue;
        int r = column_of(f, how->spread[i], &f->spread[i]);
        if (r < 0) return r;
        mem_free(f->zone_mates[i]);
        f->zone_mates[i] = mem_array(f->spread[i]->n_zones, sizeof(uint32_t));
        if (!f->zone_mates[i]) return -ENOMEM;
        for (uint32_t k = 0; k < f->n_rows; k++)
            f->zone_mates[i][f->spread[i]->zones[k]] += f->rows[k].mates;
    }
    return 0;
}

static int add_group(struct fit *f, const struct group *g) {
    if (f->n_groups == f->cap_groups) {
        uint32_t cap = f->cap_groups ? 2 * f->cap_groups : 1;
        struct group *more = mem_resize(f->groups, cap, sizeof *more);
        if (!more) return -ENOMEM;
        f->groups = more;
        f->cap_groups = cap;
    }
    f->groups[f->n_groups++] = *g;
    return 0;
}

/* Each row's group, and how many rows each has. */
static int make_groups(struct fit *f, const struct place *p) {
    struct index known = {0};
    int r = 0;
    f->n_groups = 0;
    for (uint32_t i = 0; i < f->n_rows && !r; i++) {
        struct row *row = &f->rows[i];
        if (row->filling == OUT) continue;
        struct group g = {.lacks = place__lacks_limits(row->node, p->def)};
        for (size_t k = 0; k < SPREADS_MAX; k++)
            if (f->spread[k]) g.zone[k] = f->spread[k]->zones[i];
        uint64_t key = index_pair(g.zone[0] << 1 | g.lacks, g.zone[1]);
        uintptr_t number = (uintptr_t) index_get(&known, key);
        if (!number) {
            r = add_group(f, &g);
            number = f->n_groups;
            if (!r) r = index_set(&known, key, (void *) number);
            if (r < 0) break;
        }
        row->group = (uint32_t) number - 1;
        f->groups[row->group].n++;
    }
    index_fini(&known);
    return r;
}

static struct worth worth_of(const struct fit *f, uint32_t row) {
    return (struct worth){f->rows[row].mates, row, f->rows[row].filling};
}

static void look_again(const struct fit *f, struct group *g) {
    for (size_t i = 0; i < SPREADS_MAX; i++)
        g->mates[i] = f->spread[i] ? f->zone_mates[i][g->zone[i]] : 0;
    g->best = f->heap[g->first];
}

static void make_heaps(struct fit *f) {
    uint32_t first = 0;
    for (uint32_t i = 0; i < f->n_groups; i++) {
        f->groups[i].first = first;
        first += f->groups[i].n;
        f->groups[i].n = 0;
    }
    for (uint32_t i = 0; i < f->n_rows; i++) {
        if (f->rows[i].filling == OUT) continue;
        struct group *g = &f->groups[f->rows[i].group];
        f->heap[g->first + g->n++] = worth_of(f, i);
    }
    for (uint32_t i = 0; i < f->n_groups; i++) {
        struct group *g = &f->groups[i];
        for (uint32_t k = g->n / 2; k--;) sink_worth(&f->heap[g->first], g->n, k);
        look_again(f, g);
    }
    for (uint32_t i = f->n_groups / 2; i--;) sink_group(f->groups, f->n_groups, i);
}

static int begin(struct fit *f, const struct place *p) {
    f->svc = NULL;
    count_mates(f, p);
    int r = look_at_spreads(f, p);
    if (!r) r = make_groups(f, p);
    if (r < 0) return r;
    make_heaps(f);
    f->svc = p->svc;
    f->def = p->def;
    return 0;
}

/* The best row's group is at the top, and the row at the top of that one. False: there is none. */
static bool settle(struct fit *f) {
    while (f->n_groups) {
        struct group *g = &f->groups[0];
        struct worth *top = &f->heap[g->first], now = worth_of(f, top->row);
        if (worth_less(top, &now)) {
            *top = now;
            sink_worth(top, g->n, 0);
            continue;
        }
        struct group seen = *g;
        look_again(f, g);
        if (!group_less(&seen, g)) return true;
        sink_group(f->groups, f->n_groups, 0);
    }
    return false;
}

static void drop_best(struct fit *f) {
    struct group *g = &f->groups[0];
    struct worth *heap = &f->heap[g->first];
    heap[0] = heap[--g->n];
    if (g->n) {
        sink_worth(heap, g->n, 0);
        return;
    }
    f->groups[0] = f->groups[--f->n_groups];
    if (f->n_groups) sink_group(f->groups, f->n_groups, 0);
}

int fit_pick(const struct place *p, const struct node **ret) {
    bool joined = place__is_joined(p);
    const struct node *home = place__home(p, joined), *sole = home ? home : p->only;
    if (sole) {
        *ret = sole;
        if ((p->only && p->only != sole) || p->but == sole || !sole->up) return -EAGAIN;
        return place__takes(p, sole, joined, NULL) == 0 ? 0 : -ENOSPC;
    }
    int r = p->loads->fit ? 0 : make(p->s, p->loads);
    struct fit *f = p->loads->fit;
    if (!r && (f->svc != p->svc || f->def != p->def)) r = begin(f, p);
    if (r < 0) return r;
    for (; settle(f); drop_best(f)) {
        const struct node *n = f->rows[f->heap[f->groups[0].first].row].node;
        if (n == p->but) {
            f->svc = NULL; /* others may have it */
        } else if (place__takes(p, n, joined, NULL) == 0) {
            *ret = n;
            return 0;
        }
    }
    return f->n_up > (p->but && p->but->up) ? -ENOSPC : -EAGAIN;
}
