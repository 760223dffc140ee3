// SPDX-License-Identifier: Apache-2.0
/* Tracks the services whose routes are unchanged except for their servers, as in a rolling update. HAProxy is then asked
 * about their backends only, whatever the number of other routes. No I/O or locking. */
#ifndef ORLOP_AGENT_INGRESS_SERVER_CHANGES_H
#define ORLOP_AGENT_INGRESS_SERVER_CHANGES_H

#include "agent/ingress/table.h"

/* Each route costs a query, so a full comparison is cheaper for many. */
enum { SERVER_CHANGES_MAX = 32 };

/* Zeroed: empty. */
struct server_changes {
    uint64_t services[SERVER_CHANGES_MAX]; /* view IDs */
    size_t n, n_routes;
};

/* Adds the differences between two lists of N services, in which an unchanged service is the same pointer. False: they
 * need a full comparison, and C is incomplete. */
must_use bool server_changes_add(struct server_changes *c, Orlop__ViewService *const *before,
                                 Orlop__ViewService *const *now, size_t n);

/* The table of C's services among the N of ALL. Call table_fini even after -ENOMEM. */
must_use int server_changes_table(const struct server_changes *c, Orlop__ViewService *const *all,
                                  size_t n, struct route_table *ret);

#endif
