// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/loads.h - what a plan has given to nodes beyond the state.
 *
 * Role     a list of steps, which the index (fit.h) reads as it grows. Who looks at single nodes has them summed up first.
 * Thread   [loop]. The state does not change while there are steps to come.
 */
#ifndef ORLOP_SCHEDULER_PLAN_LOADS_H
#define ORLOP_SCHEDULER_PLAN_LOADS_H

#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/state.h"

struct load_step {
    const struct node *node;
    const struct service *svc; /* NULL: it counts as nobody's replica */
    const struct spec_service *def;
    int32_t by;      /* 1, -1 */
    uint32_t before; /* 1 + the step of SVC before this one; 0: none */
};

/* Zeroed, it is empty. */
struct loads {
    struct load_step *steps;
    uint32_t n, cap;
    struct index last;   /* service -> 1 + its last step, when another's has followed */
    uint64_t plan;       /* its number for the index; 0: none yet */
    uint32_t summed;     /* steps that are in the next two */
    struct index nodes;  /* number -> struct load */
    struct index mates;  /* (node's number, service) -> how many */
    struct index told;   /* (tenant, node's number) -> loads_told(), as of some step */
    struct index logins; /* for that: quota_nodes_told() */
};

/* These wrap below 0, and back when they are added. */
struct load {
    uint64_t cpu_millis, memory_bytes, told_bytes;
    uint32_t tasks, global, light;
};

void loads_fini(struct loads *l);
must_use int loads_add(struct loads *l, const struct node *n, const struct service *svc,
                       const struct spec_service *def);
must_use int loads_take(struct loads *l, const struct node *n, const struct service *svc,
                        const struct spec_service *def); /* it leaves N */
/* 1 + the last step of SVC; 0: it has none. */
uint32_t loads_last(const struct loads *l, const struct service *svc);

/* What N is told of the tenant of A and of all, with the steps and a task of DEF. What leaves still counts. L may be NULL. */
struct quota_told loads_told(struct loads *l, const struct node *n, const struct app *a,
                             const struct spec_service *def);

/* What one task of DEF is. */
struct load load_of(const struct spec_service *def);
static inline void load_add(struct load *to, const struct load *one, int32_t by) {
    uint64_t sign = (uint64_t) (int64_t) by;
    to->cpu_millis += sign * one->cpu_millis;
    to->memory_bytes += sign * one->memory_bytes;
    to->told_bytes += sign * one->told_bytes;
    to->tasks += (uint32_t) sign * one->tasks;
    to->global += (uint32_t) sign * one->global;
    to->light += (uint32_t) sign * one->light;
}

/* Before the next two. L may be NULL in all three. -ENOMEM. */
must_use int loads_sum_up(struct loads *l);
struct load loads_on(const struct loads *l, const struct node *n);
/* Replicas of SVC that N gets; below 0, it wraps. */
uint32_t loads_mates(const struct loads *l, const struct node *n, const struct service *svc);

#endif
