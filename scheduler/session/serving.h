// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/serving.h - which tasks of a service get its requests.
 *
 * Role     a function of the state alone: `view` tells nodes, by Endpoint.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SESSION_SERVING_H
#define ORLOP_SCHEDULER_SESSION_SERVING_H

#include "scheduler/state/state.h"

/* What all tasks of a service have in common, as node N sees them. */
struct serving {
    const struct node *node;
    size_t least_silent; /* ports on which nothing listens yet in the best; SIZE_MAX: none serves */
};
struct serving serving_of(const struct service *svc, const struct node *n);

/* T, the last of its service, is on its way out, and answers until its process has ended. */
bool serving_leaves(const struct serving *v, const struct task *t);
/* New connections on NETWORK may go to T. Not while it does not listen and others do; and of two in
 * one slot to one alone. */
bool serving_takes(const struct serving *v, const struct task *t, uint32_t network);

/* T as an endpoint on NETWORK; its id is borrowed. False: it is none. */
bool serving_endpoint(const struct serving *v, const struct task *t, uint32_t network,
                      Orlop__Endpoint *ret);

#endif
