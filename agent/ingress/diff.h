// SPDX-License-Identifier: Apache-2.0
/* Diffs HAProxy's reported state against the route table, and produces runtime API commands. It is stateless, so it
 * resumes after a crash. To drop no request, servers are added before the map refers to them, and removals come
 * last. Any thread; no I/O. */
#ifndef ORLOP_AGENT_INGRESS_DIFF_H
#define ORLOP_AGENT_INGRESS_DIFF_H

#include "agent/ingress/table.h"
#include "proto/base/buf.h"

/* HAProxy cannot add backends at run time. The spare ones cover removed routes that still have connections. */
enum { ROUTE_DIFF_BACKENDS = ROUTES_MAX + 250 };
/* Nor can it change a connect timeout. Backends from this one on have a long one, for suspended micro-VMs. */
enum { ROUTE_DIFF_FIRST_SLOW = ROUTES_MAX };
/* Deletions of draining servers attempted per round. */
enum { ROUTE_DIFF_DELETIONS = 512 };

/* Map keys that no request can match. */
#define ROUTE_DIFF_READY "?ready"
#define ROUTE_DIFF_THUMBPRINT "?thumbprint"

enum route_diff_query {
    ROUTE_DIFF_MAP,
    ROUTE_DIFF_SERVERS,
    ROUTE_DIFF_STORED,
    ROUTE_DIFF_LISTED,
    ROUTE_DIFF_QUERIES
};
extern const char *const route_diff_queries[ROUTE_DIFF_QUERIES];

struct route_diff {
    struct buf commands; /* NUL-terminated; route_diff_fini wipes the private keys in them */
    size_t needed;       /* how many are required to serve the table */
    struct err fault;    /* why part of the table cannot be applied */
};

/* ANSWERS are the responses to route_diff_queries, and are modified. Call route_diff_fini even after -ENOMEM. */
must_use int route_diff_plan(const struct route_table *t,
                             char *const answers[static ROUTE_DIFF_QUERIES],
                             struct route_diff *ret);
void route_diff_fini(struct route_diff *s);

#endif
