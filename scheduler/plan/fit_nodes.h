// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/fit_nodes.h - the lasting part of the index (fit.h): nodes in classes, and a tree for each class.
 *
 * Role     a class is all nodes that give the same answers to what services have asked so far: constraints, leanings, labels to
 *          spread by. A new question may split classes. A tree's leaves are the nodes, by size; above them stand the lowest key
 *          and the most that is free. Keys are the caller's; all that were set go back to the plain ones by fit_nodes_unmark.
 * Thread   [loop].
 * Limits   with too many questions or classes, all are forgotten before another one is asked.
 */
#ifndef ORLOP_SCHEDULER_PLAN_FIT_NODES_H
#define ORLOP_SCHEDULER_PLAN_FIT_NODES_H

#include "place_node.h"
#include "scheduler/state/expect.h"
#include "scheduler/state/rules_place.h"

/* A key, lower is better: leanings to services (5 bits), replicas on the node (15), place__rank, the row. */
enum {
    FIT_RANK_SHIFT = 16,
    FIT_MATES_SHIFT = FIT_RANK_SHIFT + PLACE_RANK_BITS,
    FIT_NEAR_SHIFT = FIT_MATES_SHIFT + 15,
};
#define FIT_OUT UINT64_MAX /* it takes nothing */

/* A node. Rows are in the order of joining: that breaks ties. */
struct fit_row {
    struct filling filling;            /* with the steps of the plan */
    uint64_t cpu_millis, memory_bytes; /* that may be reserved */
    struct node *node;
    uint32_t rank;
    uint16_t class, leaf; /* in the tree of that */
    bool up, takes;
    bool loaded, marked; /* it is in that list */
};

struct fit_twig {
    uint64_t key;
    uint32_t cpu_millis, memory_mib; /* rounded up */
};

/* Its tree has the root at 1, and the leaves from N on. */
struct fit_class {
    uint32_t tree, n;
    uint64_t lowest; /* the root's key once more: each service reads all of them */
};

/* The answers to a question, as numbers below N_VALUES. */
struct fit_answers {
    uint32_t n_values;
    uint16_t *of_class;
};

struct fit_nodes {
    struct derived *derived; /* it hears of class_of */
    bool pack;
    struct fit_row *rows;
    uint32_t n_rows, n_up, last_number;
    uint16_t *row_of;    /* by number */
    uint16_t *number_of; /* by row; close together */
    uint16_t *class_of;  /* by number; n_classes: it is down, or there is none */
    uint16_t *by_size;   /* rows */
    struct fit_class *classes;
    uint32_t n_classes;
    struct fit_twig *twigs;
    struct map questions; /* -> struct fit_answers */
    size_t questions_bytes;
    uint16_t *loaded,
        *marked; /* rows that are not as the state has them; whose leaves are not plain */
    uint32_t n_loaded, n_marked;
};

/* X is zeroed; it needs fit_nodes_fini after -ENOMEM, too. */
must_use int fit_nodes_init(struct fit_nodes *x, struct state *s);
void fit_nodes_fini(struct fit_nodes *x);

/* All rows are as the state has them. Their leaves follow with fit_nodes_unmark, as after the next one. */
void fit_nodes_follow(struct fit_nodes *x, struct state *s);
void fit_nodes_load(struct fit_nodes *x, uint32_t row, const struct load *one, int32_t by);
void fit_nodes_mark(struct fit_nodes *x, uint32_t row, uint64_t key);
void fit_nodes_unmark(struct fit_nodes *x);

/* The answers to QUESTION; NULL: it has not been asked. They last until fit_nodes_make_room. */
const struct fit_answers *fit_nodes_answers(const struct fit_nodes *x, const char *question);
/* Before more questions are asked. */
void fit_nodes_make_room(struct fit_nodes *x);
/* VALUES: by row, each below N_VALUES. Unmarks. After -ENOMEM X is good for fit_nodes_fini alone. */
must_use int fit_nodes_ask(struct fit_nodes *x, const char *question, const uint16_t *values,
                           uint32_t n_values);

/* The lowest key in CLASS of a node that has room for ONE; FIT_OUT: there is none. */
uint64_t fit_nodes_dig(const struct fit_nodes *x, uint32_t class, const struct load *one);

static inline uint32_t fit_row_in(uint64_t key) {
    return (uint16_t) key;
}

/* For a service that has nothing there. */
static inline uint64_t fit_plain_key(const struct fit_nodes *x, uint32_t row) {
    const struct fit_row *r = &x->rows[row];
    if (!r->takes) return FIT_OUT;
    return (uint64_t) PLACE_NEUTRAL << FIT_NEAR_SHIFT | (uint64_t) r->rank << FIT_RANK_SHIFT | row;
}

static inline uint64_t fit_leaf(const struct fit_nodes *x, uint32_t row) {
    return x->twigs[x->classes[x->rows[row].class].tree + x->rows[row].leaf].key;
}

/* The lowest key in CLASS, with room or without. */
static inline uint64_t fit_root(const struct fit_nodes *x, uint32_t class) {
    return x->classes[class].lowest;
}

/* ROW is soon looked at. The rows of a large cluster are more than a processor keeps at hand. */
static inline void fit_expect(const struct fit_nodes *x, uint32_t row) {
    expect(&x->rows[row]);
    expect(&x->rows[row].filling.cpu_millis);
    expect(&x->rows[row].marked);
}

static inline uint32_t fit_narrow(uint64_t n) {
    return n < UINT32_MAX ? (uint32_t) n : UINT32_MAX;
}

/* What a twig has, at least, below which there is room for ONE. */
static inline struct fit_twig fit_least(const struct load *one) {
    return (struct fit_twig){0, fit_narrow(one->cpu_millis), fit_narrow(one->memory_bytes >> 20)};
}

static inline bool fit_lacks(const struct fit_twig *t, const struct fit_twig *least) {
    return t->cpu_millis < least->cpu_millis || t->memory_mib < least->memory_mib;
}

static inline uint64_t fit_left(uint64_t has, uint64_t most) {
    return has < most ? most - has : 0;
}

/* As rule_fits and rule_hears. */
static inline bool fit_has_room(const struct fit_row *r, const struct load *one) {
    const struct load *has = &r->filling.has;
    return one->cpu_millis <= fit_left(has->cpu_millis, r->cpu_millis) &&
           one->memory_bytes <= fit_left(has->memory_bytes, r->memory_bytes) &&
           one->told_bytes <= fit_left(has->told_bytes, RULE_HEARS_BYTES);
}

#endif
