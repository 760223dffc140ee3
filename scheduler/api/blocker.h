// SPDX-License-Identifier: Apache-2.0
/* Distinguishes blocked work from slow work. A blocker is a condition that the cluster cannot resolve itself: a node
 * that is down, missing capacity, a full disk, a paused container or a failed dependency. Its text names the cause,
 * the node and the remedy. Clients stop waiting when one persists (cli/client/wait.h).
 * No I/O. Results are in the arena and never NULL; "" means no blocker, or out of memory. */
#ifndef ORLOP_SCHEDULER_BLOCKER_H
#define ORLOP_SCHEDULER_BLOCKER_H

#include "describe.h"

/* For one response about one app. Initialise with {.d}. */
struct blockers {
    struct describe *d;
    struct map dependencies; /* name -> blocker: many services may depend on the same one */
    unsigned depth;
};

void blockers_fini(struct blockers *b);

const char *blocker_of_task(struct blockers *b, const struct task *t);
/* Only whether T's node blocks it. Cheap enough for every task of an app. */
const char *blocker_of_task_node(struct blockers *b, const struct task *t);
/* Why SVC, whose status is ST, cannot settle or cannot be removed. */
const char *blocker_of_service(struct blockers *b, const struct service *svc,
                               const Orlop__ServiceStatus *st);
/* Why an app's data on N (may be NULL) cannot be changed. */
char *blocker_of_data_node(struct describe *d, const struct node *n, bool needs_space);
/* Why the rollback, clone or move of APP cannot put its files in place. */
char *blocker_of_swap(struct describe *d, const char *app);
/* -EBUSY: the replicas of SVC cannot leave a draining node, although other nodes have room. */
must_use int blocker_of_drain(const struct service *svc, struct err *why);

#endif
