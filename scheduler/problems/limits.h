// SPDX-License-Identifier: Apache-2.0
/* The problem "limit.near": a cluster or a node uses at least 80% of a fixed limit. A feature defines its own limits,
 * and checks them in its cluster_problems hook. That runs every second, so counting must be cheap.
 * deploy/manual/reference/limits.md lists every name. Loop thread only. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_LIMITS_H
#define ORLOP_SCHEDULER_PROBLEMS_LIMITS_H

#include "derive.h"
#include "proto/model/node_limits.h"

struct limit_def {
    const char *name;   /* stable: Problem.limit */
    const char *unit;   /* completes "3500 of at most 4000 ..." */
    const char *remedy; /* NODE stands for the node's name */
};

/* For a limit of the whole cluster. */
void limit_check(const struct problem_sink *to, const struct limit_def *def, struct limit_usage u);
/* The same for a limit of which all tenants together get shares_all(). OF_TENANTS is their part of U.used. */
void limit_check_shared(const struct problem_sink *to, const struct limit_def *def,
                        struct limit_usage u, uint64_t of_tenants);

/* USAGE is indexed by enum node_limit. */
void limits_check_node(const struct problem_sink *to, const char *node,
                       const struct limit_usage usage[static NODE_LIMIT__COUNT]);
/* The limits that belong to no feature. */
void limits_check_state(const struct problem_sink *to, const struct state *s);

#endif
