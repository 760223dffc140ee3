// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/place_node.h - what a node is to a task: asked by the plain search and by the index. */
#ifndef ORLOP_SCHEDULER_PLAN_PLACE_NODE_H
#define ORLOP_SCHEDULER_PLAN_PLACE_NODE_H

#include "scheduler/state/state.h"

struct fit;

/* What a plan has given to nodes beyond the state. */
struct loads {
    struct index nodes; /* number -> what it has got */
    struct index mates; /* (node's number, service) -> how many */
    struct fit *fit;    /* fit.h; NULL: not needed yet */
};

/* For a task of SVC as DEF of SPEC says. */
struct place {
    const struct state *s;
    const struct service *svc;
    const struct spec *spec;
    const struct spec_service *def;
    uint32_t slot;
    const struct node *only, *but; /* NULL: any, none */
    struct loads *loads;           /* NULL: none */
};

enum { SPREADS_MAX = 2 };

/* BY more replicas of SVC (may be NULL) on N. -ENOMEM. */
must_use int place__load(struct loads *l, const struct node *n, const struct service *svc,
                         const struct spec_service *def, int by);

/* What N has, and gets by the plan. */
struct filling {
    uint64_t permille; /* of the processors, or of the memory, if more is reserved of that */
    size_t tasks;
};
/* N for rule_fits(), with what it gets by the plan. */
struct node place__loaded(const struct loads *l, const struct node *n);
struct filling place__filling(const struct loads *l, const struct node *n);
/* Replicas of SVC that N gets by the plan; below 0, it wraps. */
uint32_t place__more_mates(const struct loads *l, const struct node *n, const struct service *svc);
/* The plan has changed how many there are, somewhere. */
bool place__has_mates(const struct loads *l, const struct service *svc);
/* Other replicas are to be apart from T. */
bool place__is_mate(const struct task *t);
/* The value of "node.labels.zone" for N; NULL: it has none. */
const char *place__label(const struct node *n, const char *spread);
/* N would refuse it. One of an older release may be able to, and does not say. */
bool place__lacks_limits(const struct node *n, const struct spec_service *def);

/* Others share the namespaces of the service. */
bool place__is_joined(const struct place *p);
/* The one node that has what the task needs, or those that share with it. NULL: there is none. */
const struct node *place__home(const struct place *p, bool joined);
/* Every rule; WHY may be NULL. */
must_use int place__takes(const struct place *p, const struct node *n, bool joined,
                          struct err *why);

#endif
