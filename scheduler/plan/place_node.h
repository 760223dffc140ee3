// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/place_node.h - what a node is to a task: asked by the plain search and by the index. */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_NODE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_NODE_H

#include "loads.h"

/* For a task of SVC as DEF of SPEC says. */
struct place {
    const struct state *s;
    const struct service *svc;
    const struct spec *spec;
    const struct spec_service *def;
    uint32_t slot;
    const struct node *only, *but; /* NULL: any, none */
    struct loads *loads;           /* NULL: none */
    const struct task *claimant; /* what is kept for it is free; not for the index. NULL: nobody */
};

enum { SPREADS_MAX = LIMIT_SPREADS };

/* --- how full -------------------------------------------------------------------------------- */

struct filling {
    struct load has;                   /* reserved and claimed */
    uint64_t cpu_millis, memory_bytes; /* that count as all of it */
};
/* Of the state alone. */
struct filling place__filling(const struct node *n);
static inline struct load place__has(const struct node *n) {
    return (struct load){n->cpu_reserved_millis + n->cpu_claimed_millis,
                         n->memory_reserved_bytes + n->memory_claimed_bytes,
                         n->told_bytes,
                         (uint32_t) n->n_tasks,
                         (uint32_t) n->n_global,
                         (uint32_t) n->n_light};
}

static inline uint32_t place__part(uint64_t part, uint64_t whole) {
    if (!whole) return 0;
    return part >= whole ? 1000 : (uint32_t) ((double) part / (double) whole * 1000);
}

/* Of the processors, or of the memory, if more is reserved of that. */
static inline uint32_t place__permille(const struct filling *f) {
    uint32_t cpu = place__part(f->has.cpu_millis, f->cpu_millis);
    uint32_t memory = place__part(f->has.memory_bytes, f->memory_bytes);
    return cpu > memory ? cpu : memory;
}

/* The last word between nodes, of PLACE_RANK_BITS; lower is better. Spread: the emptiest, then the one with the fewest tasks.
 * Packed: the fullest of those in use, then the largest empty one, then those that are crowded with what reserves little. */
enum { PLACE_RANK_BITS = 28 };
uint32_t place__rank(const struct filling *f, bool pack);
/* By its rank, it is in use and not crowded. */
bool place__is_open(uint32_t packed_rank);

/* --- prefer and avoid ------------------------------------------------------------------------ */

struct leanings {
    struct {
        const char *constraint;
        bool avoid;
    } nodes[2 * LIMIT_LEANINGS];
    struct {
        struct service *svc;
        bool avoid;
    } services[2 * LIMIT_LEANINGS];
    size_t n_nodes, n_services;
    bool apart; /* its replicas go to nodes that have fewer of them */
};
void place__leanings(const struct place *p, struct leanings *ret);
/* How many of those about nodes N goes against. */
uint32_t place__misses(const struct leanings *l, const struct node *n);
/* Those about services begin here: one less for each that is preferred and on the node, one more for each that is avoided. */
enum { PLACE_NEUTRAL = LIMIT_LEANINGS };

/* --- rules ----------------------------------------------------------------------------------- */

/* N for rule_fits(), with what it gets by the plan. The loads are summed up, as for place__takes. */
struct node place__loaded(const struct place *p, const struct node *n);
/* Other replicas are to be apart from T. */
bool place__is_mate(const struct task *t);
/* The value of "node.labels.zone" for N; NULL: it has none. */
const char *place__label(const struct node *n, const char *spread);
/* N would refuse it. One of an older release may be able to, and does not say. */
bool place__lacks_limits(const struct node *n, const struct spec_service *def);

/* Others share the namespaces of the service. */
bool place__is_joined(const struct place *p);
/* The one node that has what the task needs, or those that share with it. NULL: there is none. */
const struct node *place__home(const struct place *p, bool joined);
/* Of a tenant: N may be told one more of its tasks (state/quota_nodes.h). */
must_use int place__has_share(const struct place *p, const struct node *n, struct err *why);
/* Every rule but for room. MORE: replicas that N gets by the plan. WHY may be NULL. */
must_use int place__belongs(const struct place *p, const struct node *n, uint32_t more, bool joined,
                            struct err *why);
/* Every rule. */
must_use int place__takes(const struct place *p, const struct node *n, bool joined,
                          struct err *why);

#endif
