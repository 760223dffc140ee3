// SPDX-License-Identifier: Apache-2.0
/* Diffs HAProxy's reported state against the route table, and produces runtime API commands. It is stateless, so it
 * resumes after a crash. To drop no request, servers are added before the map refers to them, and removals come
 * last. Any thread; no I/O. */
#ifndef ORLOP_AGENT_INGRESS_DIFF_H
#define ORLOP_AGENT_INGRESS_DIFF_H

#include "agent/ingress/table.h"
#include "proto/base/buf.h"

/* HAProxy cannot add or reconfigure backends at run time, so there is a pool for each kind (TABLE_SUSPENDS and
 * TABLE_WEIGHTED). The spare ones also cover removed routes that still have connections.
 * Each backend costs memory, so HAProxy starts with the small number unless it needs more. The large one adds plain
 * backends at the end. */
enum {
    ROUTE_DIFF_SMALL_ROUTES = 1000,
    ROUTE_DIFF_SPARE_BACKENDS = 550,
    ROUTE_DIFF_SMALL_BACKENDS = ROUTE_DIFF_SMALL_ROUTES + ROUTE_DIFF_SPARE_BACKENDS,
    ROUTE_DIFF_BACKENDS = ROUTES_MAX + ROUTE_DIFF_SPARE_BACKENDS,
};
static inline uint32_t route_diff_backends_for(size_t n_routes) {
    return n_routes <= ROUTE_DIFF_SMALL_ROUTES ? ROUTE_DIFF_SMALL_BACKENDS : ROUTE_DIFF_BACKENDS;
}
unsigned route_diff_backend_kind(uint32_t backend);

/* Deletions of draining servers attempted per round. */
enum { ROUTE_DIFF_DELETIONS = 512 };

/* The map "routes" has route_key -> "<backend>:<HTTP mode>:<route_key>:<options ID>", and this key, which no request
 * can match. */
#define ROUTE_DIFF_READY "?ready"

enum route_diff_query {
    ROUTE_DIFF_MAP,
    ROUTE_DIFF_SERVERS,
    ROUTE_DIFF_STORED,
    ROUTE_DIFF_LISTED,
    ROUTE_DIFF_OTHER_MAPS, /* in the order of enum table_map */
    ROUTE_DIFF_QUERIES = ROUTE_DIFF_OTHER_MAPS + TABLE_MAPS
};
extern const char *const route_diff_queries[ROUTE_DIFF_QUERIES];

struct route_diff {
    struct buf commands; /* NUL-terminated; route_diff_fini wipes the private keys in them */
    size_t needed;       /* how many are required to serve the table */
    struct err fault;    /* why part of the table cannot be applied */
    struct map backends; /* of route_diff_plan: see route_diff_backend_of */
};

/* HAProxy has N_BACKENDS. ANSWERS are the responses to route_diff_queries, and are modified. Call route_diff_fini even after -ENOMEM. */
must_use int route_diff_plan(const struct route_table *t, uint32_t n_backends,
                             char *const answers[static ROUTE_DIFF_QUERIES],
                             struct route_diff *ret);
/* Like route_diff_plan, but changes only the servers of T's routes, which must all be in BACKENDS. SERVERS has the
 * responses to `show servers state` for just those backends. */
must_use int route_diff_plan_servers(const struct route_table *t, const struct map *backends,
                                     char *servers, struct route_diff *ret);
/* The number of route KEY's backend in BACKENDS, or ROUTE_DIFF_BACKENDS. */
uint32_t route_diff_backend_of(const struct map *backends, const char *key);
void route_diff_fini(struct route_diff *s);

#endif
