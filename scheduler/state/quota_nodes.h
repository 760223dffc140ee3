// SPDX-License-Identifier: Apache-2.0
/* Limits the size of the data sent to nodes: their task specs (LIMIT_NODE_TASKS_BYTES) and the names and addresses
 * of all services (LIMIT_VIEW_BYTES). A node that received too much would reconnect endlessly, so such changes are
 * rejected at admission. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_NODES_H
#define ORLOP_SCHEDULER_STATE_QUOTA_NODES_H

#include "state.h"

enum { QUOTA_TASK_BYTES = 3 << 20 }; /* per tenant task, without registry credentials */

/* A proposed change: SPEC replaces APP (may be NULL), or its service ONEOFF is added to APP. */
struct quota_nodes {
    const struct app *app;
    const struct spec *spec; /* sealed */
    const char *oneoff;
    Orlop__RegistryLogin *const *logins; /* from the request */
    size_t n_logins;
    bool takes_along; /* APP's tasks move to SPEC in place */
};

/* -EDQUOT or -ENOSPC, unless usage does not increase. -EINVAL: a single task is too large. */
must_use int quota_nodes_check(const struct state *s, const struct quota_nodes *q, struct err *why);
/* The same for the rollback of SVC. */
must_use int quota_nodes_check_rollback(const struct service *svc, struct err *why);

/* Checks that T, which ended unassigned, may be placed on N. -EDQUOT. */
must_use int quota_nodes_check_assignment(const struct task *t, const struct node *n,
                                          struct err *why);

/* Task spec bytes on one node, for one tenant and for all. The cluster totals do not bound this: replicas can share
 * a node, be slow to stop, and are retained after they exit. */
struct quota_spec_bytes {
    uint64_t own, tenants;
};
/* APP identifies the tenant. LOGINS (may be NULL) is a cache, initially empty and valid until the state changes. */
struct quota_spec_bytes quota_nodes_spec_bytes(const struct node *n, const struct app *app,
                                               struct index *logins);
/* One more task of DEF of the app OF. */
void quota_nodes_add(struct quota_spec_bytes *to, const struct app *app, const struct app *of,
                     const struct spec_service *def, struct index *logins);
/* One tenant may use half of a node's limit, and all tenants three quarters. */
bool quota_nodes_has_room(struct quota_spec_bytes told);
/* Running totals for consecutive assignments, whose plan may predate new credentials or an in-place update. Scans
 * each node once. Starts zeroed, and is valid while nothing else enlarges task specs. */
struct quota_tally {
    const struct app *of;       /* identifies the current tenant */
    struct index nodes, logins; /* by number: struct quota_spec_bytes, in ARENA */
    struct arena arena;
};
/* Accounts for T on N. -EDQUOT, -ENOMEM. */
must_use int quota_tally_check_and_add(struct quota_tally *y, const struct task *t,
                                       const struct node *n, struct err *why);
/* Y remains usable. */
void quota_tally_fini(struct quota_tally *y);

/* Call after A gains a revision, a one-off or registry credentials. */
void quota_nodes_add_to_cached_total(const struct app *a);
/* The total bytes of all apps in the network view and in task specs. */
void quota_nodes_total_bytes(const struct state *s, uint64_t *ret_view, uint64_t *ret_tasks);

#endif
