// SPDX-License-Identifier: Apache-2.0
/* Decides which networks are in a node's view. A service is in the view once for each of its networks that is.
 *
 * A node needs a network
 * - if it has a task of an app with a service in that network. The whole app counts, because a task waits for its
 *   dependencies on any network. So do finished tasks, which spares the node of a recurring job the network's setup;
 * - if a one-off container on it has an address there. Every service of its app may have left the network since;
 * - if the network concerns all nodes: view_shared_concerns_all_nodes();
 * - if it runs the ingress proxy, or is the only node.
 *
 * A network therefore arrives no later than the first task that uses it. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_VIEW_SCOPE_H
#define ORLOP_SCHEDULER_SESSION_VIEW_SCOPE_H

#include "view_shared.h"

/* Of one session. Starts zeroed. */
struct view_scope {
    struct index networks;        /* the set of network IDs that the node has */
    struct index apps;            /* the set of addresses of the apps that have a task on it */
    struct index oneoff_networks; /* the set of IDs of the networks of its one-off containers */
    bool has_all;
    bool has_run_proxy; /* a proxy that is stopping still completes its requests */
};

static inline void view_scope_fini(struct view_scope *scope) {
    index_fini(&scope->networks);
    index_fini(&scope->apps);
    index_fini(&scope->oneoff_networks);
    *scope = (struct view_scope){0};
}

static inline bool view_scope_has(const struct view_scope *scope, uint32_t network) {
    return index_get(&scope->networks, network) != NULL;
}

struct view_scope_query {
    const struct node *node;
    struct view_shared *shared;
    bool runs_proxy;
    bool full;      /* the scope is empty */
    uint64_t since; /* otherwise, the log index at which it was last updated */
};

/* Both map an ID to its struct network. Starts zeroed; the caller frees both. */
struct view_scope_change {
    struct index added;
    struct index dropped; /* they still exist, but the node no longer needs them */
};

/* Updates SCOPE from the changes after Q->since. The caller removes deleted networks from it. -ENOMEM. */
must_use int view_scope_update(struct view_scope *scope, const struct view_scope_query *q,
                               struct view_scope_change *ret);

#endif
