// SPDX-License-Identifier: Apache-2.0
/* Decides which tasks of a service receive traffic. Pure functions of the state. */
#ifndef ORLOP_SCHEDULER_SESSION_SERVING_H
#define ORLOP_SCHEDULER_SESSION_SERVING_H

#include "scheduler/state/state.h"

/* What all tasks of a service have in common, as node N sees them. */
struct serving {
    const struct node *node;
    size_t least_silent; /* fewest ports without a listener in any task; SIZE_MAX: none serves */
};
struct serving serving_summarize_service(const struct service *svc, const struct node *n);

/* T is its service's last task and is stopping, but serves until it exits. */
bool serving_is_last_resort_task(const struct serving *v, const struct task *t);
/* Whether T gets new connections on NETWORK. Listening tasks are preferred, and only one task per slot qualifies. */
bool serving_task_gets_requests(const struct serving *v, const struct task *t, uint32_t network);

/* The network through which node N sends the published ports and routes of SVC, or 0. That is its first routed one,
 * except while an update moves it to another network and most of its serving replicas have not arrived there. */
uint32_t serving_inbound_network(const struct service *svc, const struct node *n);

/* Fills RET, which borrows T's ID. False: T is not an endpoint on NETWORK. */
bool serving_endpoint(const struct serving *v, const struct task *t, uint32_t network,
                      Orlop__Endpoint *ret);

#endif
