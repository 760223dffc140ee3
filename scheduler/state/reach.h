// SPDX-License-Identifier: Apache-2.0
/* Answers "can clients reach this replica?" for placement, rollouts, canary verdicts, routes and the list of problems.
 * The answer depends only on the replicated state, so the planner and apply agree. features/links records the failed
 * probes there. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_REACH_H
#define ORLOP_SCHEDULER_STATE_REACH_H

#include "state.h"

enum {
    REACH_OTHER_PORT_MS = 2500, /* startup time for a container that listens on other ports */
    REACH_NO_PORT_MS = 10000,   /* and for one that listens on none */
    REACH_PORTS_TEXT_MAX = LIMIT_STATUS_PORTS * 8,
};

struct links {
    struct arena arena;
    Orlop__BlockedLinks *blocked;
};

enum reach { REACH_UNKNOWN, REACH_YES, REACH_NO };

struct reach_query {
    const struct node *from; /* NULL: the route nodes and the rest of the cluster */
    uint32_t port;           /* of the container; 0: do not check its listeners */
    int64_t now_ms;          /* needed with PORT */
};

/* Unless the result is REACH_YES, WHY (may be NULL) has the reason: -EHOSTDOWN (the node does not report), -EAGAIN (not
 * ready), -ENETUNREACH (a blocked link), -ENOLINK (one to a dependency; only without FROM), -ECONNREFUSED (no listener)
 * or -ETIME (none of these, but its container monitor hangs). */
enum reach reach_of(const struct task *t, struct reach_query q, struct err *why);

/* The part of reach_of() that is known before placement: whether blocked links isolate a replica of DEF on N. */
bool reach_is_node_isolated(const struct node *n, const struct service *svc,
                            const struct spec_service *def, struct err *why);
/* Likewise: whether they separate it from all replicas of a service that `depends_on` requires. */
bool reach_lacks_dependency(const struct node *n, const struct service *svc,
                            const struct spec_service *def, struct err *why);
/* Whether N is cut off from a dependency or a dependent that the node of OLD reaches. */
bool reach_move_cuts_dependency(const struct node *n, const struct task *old);
/* Whether clients reach OLD (may be NULL), and its replacement on N would lose them or its dependencies. */
bool reach_is_worse_on_node(const struct node *n, const struct task *old, struct err *why);
/* The same for T and the older task that still runs in its slot. */
bool reach_is_worse_than_predecessor(const struct task *t, struct err *why);

/* Lists the ports on which T accepts connections while an expected one is closed. Returns their count. */
size_t reach_format_listening_ports(const struct task *t, char ret[static REACH_PORTS_TEXT_MAX]);

#endif
