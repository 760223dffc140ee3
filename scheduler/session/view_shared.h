// SPDX-License-Identifier: Apache-2.0
/* Caches the parts of the view that all nodes share: each service's endpoint change log (proto/model/endpoints.h) and each
 * network's encoded IP routes and audience. They are computed on demand, once per index, and valid until the state changes. A log
 * restarts at twice the size of its endpoints; lagging nodes then get the full list. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_SHARED_H
#define ORLOP_SCHEDULER_SESSION_VIEW_SHARED_H

#include "scheduler/state/state.h"

/* Starts zeroed. */
struct view_shared {
    struct index services; /* view id -> its log */
    uint64_t n_logs;       /* total ever created */
    struct index networks; /* id -> its routes, as of routes_idx */
    uint64_t routes_idx;
    struct index audiences; /* network ID -> whether all nodes need it, as of audiences_idx */
    uint64_t audiences_idx;
};

/* Also call when the state is replaced. Invalidates all sessions' positions. */
void view_shared_fini(struct view_shared *v);

/* Adds SVC's endpoints on NETWORK to OUT, for a node that is up, and advances its log position *PLACE (0: none yet).
 * -ENOMEM. */
must_use int view_shared_endpoints(struct view_shared *v, const struct service *svc,
                                   uint32_t network, uint64_t *place, Orlop__ViewService *out);
/* The service of that view id is gone. */
void view_shared_drop_endpoint_log(struct view_shared *v, uint64_t id);
/* Evicts the logs of all services that are gone, whose tombstones may have been missed. */
void view_shared_drop_unused_logs(struct view_shared *v, const struct state *s);

/* Whether nodes need N even if they have no task in it. */
bool view_shared_concerns_all_nodes(struct view_shared *v, const struct state *s,
                                    const struct network *n);

/* Adds N's encoded IP routes to nodes other than SELF to OUT, in A. -ENOMEM. */
must_use int view_shared_routes(struct view_shared *v, const struct state *s,
                                const struct network *n, const struct node *self, struct arena *a,
                                Orlop__ViewNetwork *out);

#endif
