// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/view_shared.h - what is the same in the views of all nodes, made once for all.
 *
 * Role     the endpoints of a service as a log of their changes (proto/endpoints.h), of which a session keeps its place;
 *          the routes of a network, packed. Derived from the state when somebody asks, once for each idx.
 * Thread   [loop].
 * Owns     its memory; what it gives out is good until the state changes.
 * Limits   a log that has outgrown twice its endpoints begins anew: who is behind then is told all of them.
 */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_SHARED_H
#define ORLOP_SCHEDULER_SESSION_VIEW_SHARED_H

#include "scheduler/state/state.h"

/* Zeros begin it. */
struct view_shared {
    struct index services; /* view id -> its log */
    uint64_t n_logs;       /* that were ever begun */
    struct index networks; /* id -> its routes, as of routes_idx */
    uint64_t routes_idx;
    uint64_t full_sets;
};

/* Also when the state is another one; no session's places count from then on. */
void view_shared_fini(struct view_shared *v);

/* Gives OUT the endpoints of SVC on NETWORK, as a node that is up has them. *PLACE: how far that node has heard, 0: not at
 * all; it moves on. -ENOMEM. */
must_use int view_shared_endpoints(struct view_shared *v, const struct service *svc,
                                   uint32_t network, uint64_t *place, Orlop__ViewService *out);
/* The service of that view id is gone. */
void view_shared_forget(struct view_shared *v, uint64_t id);
/* Around a full set that has asked for all: the others are gone. */
void view_shared_begin_full(struct view_shared *v);
void view_shared_end_full(struct view_shared *v);

/* Gives OUT the routes of N to other nodes than SELF, packed, in A. -ENOMEM. */
must_use int view_shared_routes(struct view_shared *v, const struct state *s,
                                const struct network *n, const struct node *self, struct arena *a,
                                Orlop__ViewNetwork *out);

#endif
