// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/derived.h - what the planner's index (plan/fit.h) must hear of, to last from plan to plan.
 *
 * Role     no part of the state: it is in no snapshot, no decision depends on what it has kept, and all of it can be made again from the
 *          tables. So nothing here fails; what has no memory is forgotten.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_DERIVED_H
#define ORLOP_SCHEDULER_STATE_DERIVED_H

#include <stdbool.h>
#include <stdint.h>

#include "runtime/base/err.h"
#include "runtime/base/list.h"

struct fit;
struct node;
struct service;
struct state;
struct task;

/* Where the tasks of a service are that hold and have not ended, as a journal: a node's number when one has come, its
 * negative when one has gone. */
struct mates {
    int32_t *numbers; /* NULL: not known */
    uint32_t n, cap, gone;
};

struct derived {
    struct fit *fit; /* NULL: not needed yet, or nodes are not what they were */
    void (*fit_free)(struct fit *);
    struct list
        stirred; /* struct node.stirred: what they have, or whether they take any, is new to it */
    uint64_t plans; /* that have asked it */
};

/* What N has, or whether it takes any, has changed. */
void derived_stir(struct node *n);
/* Which nodes there are, or what they are, has changed. */
void derived_forget(struct state *s);
/* T may have come to a node, or have ended. */
void derived_task(struct task *t);
/* Makes svc->mates known. -ENOMEM. */
must_use int derived_mates(struct service *svc);
void derived_forget_mates(struct service *svc);

#endif
