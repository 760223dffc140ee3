// SPDX-License-Identifier: Apache-2.0
/* The load that a plan adds to nodes, on top of the state. The placement index (fit.h) reads the list of steps
 * incrementally; per-node queries need loads_sum_up() first. Event loop only; the state must not change meanwhile. */
#ifndef ORLOP_SCHEDULER_PLAN_LOADS_H
#define ORLOP_SCHEDULER_PLAN_LOADS_H

#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/state.h"

struct load_step {
    const struct node *node;
    const struct service *svc; /* NULL: not counted as a replica */
    const struct spec_service *def;
    int32_t by;           /* 1: a task is added; -1: it leaves */
    uint32_t before : 31; /* 1 + the step of SVC before this one; 0: none */
    bool of_claim : 1;    /* a claim is not part of the GPU load */
};

/* A zeroed struct is empty. */
struct loads {
    struct load_step *steps;
    size_t cap;
    uint32_t n;
    struct index last;         /* service -> 1 + its last step, once another service follows */
    uint64_t plan;             /* its number for the index; 0: none yet */
    uint32_t summed;           /* steps included in `nodes` and `mates` */
    struct index nodes;        /* number -> struct load */
    struct index mates;        /* (node number, service) -> replica count */
    struct index told;         /* (tenant, node's number) -> loads_spec_bytes(), as of some step */
    struct index reservations; /* node number -> struct planned_reservation */
    struct index logins;       /* cache for quota_nodes_spec_bytes() */
};

/* Negative deltas use unsigned wraparound. */
struct load {
    uint64_t cpu_millis, memory_bytes, told_bytes; /* told_bytes: size of task specs */
    uint32_t tasks, global, light; /* all; of global services; with rule_is_light() */
    uint32_t gpus;                 /* devices_gpu_load() */
};

void loads_fini(struct loads *l);
must_use int loads_add(struct loads *l, const struct node *n, const struct service *svc,
                       const struct spec_service *def);
must_use int loads_subtract(struct loads *l, const struct node *n, const struct service *svc,
                            const struct spec_service *def); /* a task leaves N */
must_use int loads_release_claim(struct loads *l, const struct node *n,
                                 const struct spec_service *def);
/* 1 + the last step of SVC; 0: it has none. */
uint32_t loads_last_step_of(const struct loads *l, const struct service *svc);

/* Size of N's task specs, for A's tenant and all tenants, with the steps and one task of DEF. Leaving tasks still
 * count. L may be NULL. */
struct quota_spec_bytes loads_spec_bytes(struct loads *l, const struct node *n, const struct app *a,
                                         const struct spec_service *def);

/* Whether the generic_resources of DEF fit on N, with the steps and the claims of all tasks except CLAIMANT. L and CLAIMANT
 * may be NULL. -ENOSPC. */
must_use int loads_check_reservations(const struct loads *l, const struct node *n,
                                      const struct spec_service *def, const struct task *claimant,
                                      struct err *why);

struct load load_of(const struct spec_service *def);
struct load load_of_step(const struct load_step *s);
static inline void load_add(struct load *to, const struct load *one, int32_t by) {
    uint64_t sign = (uint64_t) (int64_t) by;
    to->cpu_millis += sign * one->cpu_millis;
    to->memory_bytes += sign * one->memory_bytes;
    to->told_bytes += sign * one->told_bytes;
    to->tasks += (uint32_t) sign * one->tasks;
    to->global += (uint32_t) sign * one->global;
    to->light += (uint32_t) sign * one->light;
    to->gpus += (uint32_t) sign * one->gpus;
}

/* Call before loads_planned_on_node() and loads_planned_replicas(). L may be NULL in all three. -ENOMEM. */
must_use int loads_sum_up(struct loads *l);
struct load loads_planned_on_node(const struct loads *l, const struct node *n);
/* Replicas of SVC that the plan adds to N; wraps if negative. */
uint32_t loads_planned_replicas(const struct loads *l, const struct node *n,
                                const struct service *svc);

#endif
