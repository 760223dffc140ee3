// SPDX-License-Identifier: Apache-2.0
/* The persistent part of the placement index (fit.h): node classes, each with a tournament tree. Event loop only.
 * A class holds the nodes with equal results for all queries so far (constraints, affinities, spread labels), so a
 * new query can split classes. Leaves are nodes, ordered by size; inner vertices hold the lowest key and the most
 * free capacity below them. Callers override keys, and fit_nodes_reset_keys() restores the defaults. The query cache is
 * cleared when there are too many queries or classes. */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_NODES_H
#define ORLOP_SCHEDULER_PLAN_FIT_NODES_H

#include "place_node.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/prefetch.h"

/* Key layout, lower is better: service affinity (5 bits), replicas on the node (15), place__rank, row. */
enum {
    FIT_RANK_SHIFT = 16,
    FIT_MATES_SHIFT = FIT_RANK_SHIFT + PLACE_RANK_BITS,
    FIT_NEAR_SHIFT = FIT_MATES_SHIFT + 15,
};
constexpr uint64_t FIT_OUT = UINT64_MAX; /* the node accepts no tasks */

/* A node. Rows are in the order of joining: that breaks ties. */
struct fit_row {
    struct utilization filling;        /* includes the current plan */
    uint64_t cpu_millis, memory_bytes; /* reservable capacity */
    struct node *node;
    uint32_t rank;
    uint16_t class, leaf; /* LEAF indexes the class's tree */
    uint16_t n_gpus;
    bool up, takes;      /* takes: it accepts new tasks */
    bool loaded, marked; /* membership in the lists of these names */
};

struct fit_vertex {
    uint64_t key;
    uint32_t cpu_millis, memory_mib; /* rounded up */
};

/* Its tree has the root at 1, and the leaves from N on. */
struct fit_class {
    uint32_t tree, n;
    uint64_t lowest; /* copy of the root's key, for cache locality */
};

/* Small clusters also keep their leaves as columns of 31-bit numbers, class after class, so that vector instructions
 * can compare a block at a time. In larger clusters they would exceed the L1 cache. */
enum { FIT_COLUMN_NODES = 2048, FIT_BLOCK = 16, FIT_COLUMN_SHIFT = 33 };
struct fit_columns {
    uint64_t whole_key[FIT_COLUMN_NODES];
    uint32_t key[FIT_COLUMN_NODES + FIT_BLOCK]; /* shifted right by FIT_COLUMN_SHIFT */
    uint32_t cpu_millis[FIT_COLUMN_NODES + FIT_BLOCK], memory_mib[FIT_COLUMN_NODES + FIT_BLOCK];
    uint16_t position_of[FIT_COLUMN_NODES + 1]; /* by node number; n_rows if absent */
};

/* The result of a query for each class, as numbers below N_VALUES. */
struct fit_results {
    uint32_t n_values;
    uint16_t *of_class;
};

struct fit_nodes {
    struct derived *derived; /* notified when class_of changes */
    bool pack;
    struct fit_row *rows;
    uint32_t n_rows, n_up, last_number;
    uint16_t *row_of;     /* node number -> row */
    uint16_t *number_of;  /* by row; separate for cache locality */
    uint8_t *gpu_sharing; /* by row, for one more GPU; separate for cache locality */
    uint16_t *class_of;   /* by number; n_classes if down or absent */
    uint16_t *by_size;    /* row indexes, sorted by node size */
    struct fit_class *classes;
    uint32_t n_classes;
    struct fit_vertex *twigs;    /* the vertices of all trees */
    struct fit_columns *columns; /* NULL in a large cluster */
    struct map questions;        /* query text -> struct fit_results */
    size_t questions_bytes;
    uint16_t *loaded, *marked; /* rows with planned load; rows with overridden keys */
    uint32_t n_loaded, n_marked;
};

/* X must be zeroed. Call fit_nodes_fini() even after -ENOMEM. */
must_use int fit_nodes_init(struct fit_nodes *x, struct state *s);
void fit_nodes_fini(struct fit_nodes *x);

/* Syncs all rows with the state. After this or fit_nodes_add_load(), fit_nodes_reset_keys() updates the leaves. */
void fit_nodes_sync(struct fit_nodes *x, struct state *s);
void fit_nodes_add_load(struct fit_nodes *x, uint32_t row, const struct load *one, int32_t by);
void fit_nodes_override_key(struct fit_nodes *x, uint32_t row, uint64_t key);
void fit_nodes_reset_keys(struct fit_nodes *x);

/* Returns the cached results, valid until fit_nodes_reset_cache_if_full(), or NULL. */
const struct fit_results *fit_nodes_cached_results(const struct fit_nodes *x, const char *question);
/* Clears the cache if it is too large. Call before adding queries. */
void fit_nodes_reset_cache_if_full(struct fit_nodes *x);
/* Adds a query and resets keys. VALUES: by row, below N_VALUES. After -ENOMEM, only fit_nodes_fini() is valid. */
must_use int fit_nodes_add_query(struct fit_nodes *x, const char *question, const uint16_t *values,
                                 uint32_t n_values);

/* The lowest key in CLASS of a node that has room for ONE; FIT_OUT: there is none. */
uint64_t fit_nodes_search(const struct fit_nodes *x, uint32_t class, const struct load *one);

static inline uint32_t fit_row_in(uint64_t key) {
    return (uint16_t) key;
}

/* The default key, for a service without tasks on the node. */
static inline uint64_t fit_plain_key(const struct fit_nodes *x, uint32_t row) {
    const struct fit_row *r = &x->rows[row];
    if (!r->takes) return FIT_OUT;
    return (uint64_t) PLACE_NEUTRAL << FIT_NEAR_SHIFT | (uint64_t) r->rank << FIT_RANK_SHIFT | row;
}

static inline uint64_t fit_leaf(const struct fit_nodes *x, uint32_t row) {
    return x->twigs[x->classes[x->rows[row].class].tree + x->rows[row].leaf].key;
}

/* The lowest key in CLASS, regardless of capacity. */
static inline uint64_t fit_root(const struct fit_nodes *x, uint32_t class) {
    return x->classes[class].lowest;
}

/* Prefetches ROW. */
static inline void fit_prefetch(const struct fit_nodes *x, uint32_t row) {
    expect(&x->rows[row]);
    expect(&x->rows[row].filling.cpu_millis);
    expect(&x->rows[row].marked);
}

static inline uint32_t fit_narrow(uint64_t n) {
    return n < UINT32_MAX ? (uint32_t) n : UINT32_MAX;
}

static inline uint32_t fit_column_value(uint32_t n) {
    return n < INT32_MAX ? n : INT32_MAX;
}

/* Of C's first leaf, in the columns. */
static inline uint32_t fit_position(const struct fit_class *c) {
    return c->tree / 2;
}

/* The minimum free capacity of a subtree that can fit ONE. */
static inline struct fit_vertex fit_least(const struct load *one) {
    return (struct fit_vertex){0, fit_narrow(one->cpu_millis), fit_narrow(one->memory_bytes >> 20)};
}

static inline bool fit_lacks(const struct fit_vertex *t, const struct fit_vertex *least) {
    return t->cpu_millis < least->cpu_millis || t->memory_mib < least->memory_mib;
}

static inline uint64_t fit_left(uint64_t has, uint64_t most) {
    return has < most ? most - has : 0;
}

/* As rule_fits and rule_spec_fits. */
static inline bool fit_has_room(const struct fit_row *r, const struct load *one) {
    const struct load *has = &r->filling.has;
    return one->cpu_millis <= fit_left(has->cpu_millis, r->cpu_millis) &&
           one->memory_bytes <= fit_left(has->memory_bytes, r->memory_bytes) &&
           one->told_bytes <= fit_left(has->told_bytes, RULE_SPEC_BYTES);
}

#endif
