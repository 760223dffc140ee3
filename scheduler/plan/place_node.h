// SPDX-License-Identifier: Apache-2.0
/* Per-node filters and scores, shared by the linear search and the placement index. */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_NODE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_NODE_H

#include "loads.h"

/* A placement request for one task of SVC, defined by DEF in SPEC. */
struct place {
    const struct state *s;
    const struct service *svc;
    const struct spec *spec;
    const struct spec_service *def;
    uint32_t slot;
    const struct node *only, *but; /* required and excluded node; may be NULL */
    struct loads *loads;           /* NULL: none */
    const struct task *claimant;   /* its claim counts as free; linear search only; may be NULL */
};

enum { SPREADS_MAX = LIMIT_SPREADS };

/* --- utilization ----------------------------------------------------------------------------- */

struct utilization {
    struct load has;                   /* reserved and claimed */
    uint64_t cpu_millis, memory_bytes; /* capacity */
};
/* Excludes the current plan. */
struct utilization place__utilization(const struct node *n);
static inline struct load place__has(const struct node *n) {
    return (struct load){n->cpu_reserved_millis + n->cpu_claimed_millis,
                         n->memory_reserved_bytes + n->memory_claimed_bytes,
                         n->told_bytes,
                         (uint32_t) n->n_tasks,
                         (uint32_t) n->n_global,
                         (uint32_t) n->n_light,
                         n->gpu_load};
}

static inline uint32_t place__part(uint64_t part, uint64_t whole) {
    if (!whole) return 0;
    return part >= whole ? 1000 : (uint32_t) ((double) part / (double) whole * 1000);
}

/* The reserved fraction of CPU or memory, whichever is higher. */
static inline uint32_t place__permille(const struct utilization *f) {
    uint32_t cpu = place__part(f->has.cpu_millis, f->cpu_millis);
    uint32_t memory = place__part(f->has.memory_bytes, f->memory_bytes);
    return cpu > memory ? cpu : memory;
}

/* The final score; lower is better. Spread prefers the emptiest node, then the fewest tasks. Pack prefers the
 * fullest node in use, then the largest empty one, then nodes crowded with tasks that reserve little. */
enum { PLACE_RANK_BITS = 28 };
uint32_t place__rank(const struct utilization *f, bool pack);
/* Whether a node of this rank is in use and not crowded. */
bool place__is_open_for_packing(uint32_t packed_rank);

/* --- prefer and avoid ------------------------------------------------------------------------ */

struct affinities {
    struct {
        const char *constraint;
        bool avoid;
    } nodes[2 * LIMIT_AFFINITIES];
    struct {
        struct service *svc;
        bool avoid;
    } services[2 * LIMIT_AFFINITIES];
    size_t n_nodes, n_services;
    bool apart; /* prefer nodes with fewer replicas of the service */
};
void place__affinities(const struct place *p, struct affinities *ret);
/* The number of node affinities that N violates. */
uint32_t place__count_unmet_affinities(const struct affinities *l, const struct node *n);
/* Base score for service affinity. Each preferred service on the node subtracts 1; each avoided one adds 1, as does
 * each container with which the task would share a GPU. */
enum { PLACE_NEUTRAL = LIMIT_AFFINITIES };

/* --- rules ----------------------------------------------------------------------------------- */

/* A copy of N with the planned load, for rule_fits(). Like place__check_node(), it needs loads_sum_up() first. */
struct node place__node_with_planned_load(const struct place *p, const struct node *n);
/* Whether T counts when replicas are spread. */
bool place__counts_as_replica(const struct task *t);
/* The value of "node.labels.zone" for N; NULL: it has none. */
const char *place__spread_label_value(const struct node *n, const char *spread);
/* Above 0 if N is only a last resort: clients cannot reach it, it cannot reach a dependency, or it may not support the
 * service's limits. */
enum { PLACE_HANDICAPS = 8 };
uint32_t place__node_penalty(const struct place *p, const struct node *n);

/* Whether other services share this service's namespaces. */
bool place__has_namespace_sharers(const struct place *p);
/* The node that the task, or a service sharing its namespaces, is pinned to; NULL if none. */
const struct node *place__required_node(const struct place *p, bool joined);
/* Checks the tenant's share of task spec bytes on N (state/quota_nodes.h). */
must_use int place__check_tenant_quota(const struct place *p, const struct node *n,
                                       struct err *why);
/* Runs all filters except capacity. MORE: replicas that the plan adds to N. WHY may be NULL. */
must_use int place__check_except_capacity(const struct place *p, const struct node *n,
                                          uint32_t more, bool joined, struct err *why);
/* Runs all filters. */
must_use int place__check_node(const struct place *p, const struct node *n, bool joined,
                               struct err *why);

#endif
