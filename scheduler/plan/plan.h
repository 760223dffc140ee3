// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/plan.h - what to do next for an app, as log entries; pure.
 *
 * Role     compares what is wanted (specs, replicas, generations) with the tasks there are. A plan
 *          is only a proposal: apply evaluates each condition again (state/rules.h). The planner
 *          keeps nothing but an index of the state: a new leader goes on from the state.
 * Thread   [loop].
 * Limits   PLAN_ENTRIES_MAX entries a plan, and PLAN_MANY_MAX tasks in those for many; what is left over comes with the next one.
 * See      tests/unit/scheduler/scenarios: golden traces
 */
#ifndef ORLOP_SCHEDULER_PLAN_PLAN_H
#define ORLOP_SCHEDULER_PLAN_PLAN_H

#include "gate.h"
#include "place.h"

enum {
    PLAN_ENTRIES_MAX = 512,
    PLAN_MANY_MIN = 16,      /* empty slots of a service that are worth one entry for all */
    PLAN_MANY_MAX = 2000,    /* tasks in such entries: their events fit into the ring */
    PLAN_LOOK_MAX = 8192,    /* tasks looked at, after which other apps wait for the next plan */
    PLAN_DRAIN_MS = 2000,    /* from TaskDrain to TaskStop at the latest */
    PLAN_ONEOFF_MS = 600000, /* `run --rm`: who reads its last words removes it before */
    PLAN_ENDED_MS = 2000,    /* App.remove_ended: who waits for its end hears how it was */
    PLAN_MOVES_MAX =
        8, /* containers that change their node at a time, of each tenant and of none */
    PLAN_ROOM_MS = 1000,     /* to look again whether another node can take it */
    PLAN_PLACE_MS = 5000,    /* an update that fits on no node has failed after this */
    PLAN_DEPENDS_MS = 30000, /* what has run waits no longer for its dependencies, elsewhere */
};

/* preempt.h */
struct preempting {
    struct index victims; /* tasks that this plan makes leave */
    uint32_t found;       /* searches of all nodes that have found one, for the app at hand */
    uint32_t in_vain;     /* those that have not, if it is a tenant's */
    uint32_t all;         /* likewise: searches of any kind, also of one node */
    /* The last answer of preempt_would, and for what. */
    const struct node *node;
    const struct spec_service *def;
    uint32_t steps;
};

struct plan {
    const struct state *s;
    int64_t now_ms; /* the time that the entries will carry */
    uint64_t
        acked_idx; /* every node that is not down has applied this; UINT64_MAX: there is none */
    struct arena arena; /* the entries */
    Orlop__Entry *entries[PLAN_ENTRIES_MAX];
    size_t n;
    size_t looked;   /* tasks of the apps that it was made for */
    size_t n_many;   /* tasks in its EntryTasksMake */
    bool full;       /* plan again at once after these are applied */
    int64_t wake_ms; /* plan again then, though nothing has changed; INT64_MAX = never */
    struct loads loads;
    struct gate_memo gates;
    struct preempting preempting;
    struct index above;  /* by tenant: 1 + quota_is_exceeded() */
    struct index moving; /* containers that change their node, by tenant; empty: not counted yet */
    struct index networks, picked, given, aux; /* address.h */
    int error;                                 /* -ENOMEM */
};

void plan_init(struct plan *p, const struct state *s, int64_t now_ms, uint64_t acked_idx);
void plan_fini(struct plan *p);
/* No further app is for this plan. */
static inline bool plan_is_over(const struct plan *p) {
    return p->full || p->looked >= PLAN_LOOK_MAX;
}
/* Every scheduler knows the newest rules (proto/rules.h): by what its node says of its release. */
bool plan_knows_rules(const struct state *s);
/* These rules, from then on. Before the apps. */
void plan_rules(struct plan *p);
/* ID is that of the planner's own writes: who used it with a high number would have them all refused. */
bool plan_is_client(const uint8_t id[static 16]);
/* Add the entries for A. 0 or -ENOMEM. */
must_use int plan_app(struct plan *p, const struct app *a);

/* Is there a node for what is to follow T elsewhere? For `why`. */
must_use int plan_moves_to(const struct state *s, const struct task *t, struct err *why);

/* Can what is to follow T, which serves, run beside it? 0; -EBUSY: once T is gone, for the reason WHY;
 * -ENOSPC: on no node. For who asks before it happens. */
must_use int plan_successor(const struct state *s, const struct task *t, struct err *why);

/* Why is T not assigned yet? 0 = it could be. For `why` and task lists. */
must_use int plan_waiting(const struct state *s, const struct task *t, uint64_t acked_idx,
                          struct err *why);
/* The same, for who has found its gate open. */
must_use int plan_waiting_behind_gate(const struct state *s, const struct task *t,
                                      uint64_t acked_idx, struct err *why);

/* For the planner's own files: the entries of a plan. */

/* A new entry with a body as DESC says. NULL: full, or no memory (p->error). */
void *plan__add(struct plan *p, Orlop__Entry__WhatCase what,
                const ProtobufCMessageDescriptor *desc);
void plan__create(struct plan *p, const struct service *svc, uint32_t slot,
                  const struct task *replaces);
void plan__drain(struct plan *p, const struct task *t);
/* The same, though T serves and its successor could run beside it: no node has room for both. */
void plan__drain_alone(struct plan *p, const struct task *t);
void plan__stop(struct plan *p, const struct task *t, bool forced);
/* NO_PLACE (may be NULL): why no node can have a new task. Returns the entry, as plan__add(). */
Orlop__EntryUpdateStep *plan__update(struct plan *p, const struct service *svc,
                                     Orlop__UpdatePhase phase, const char *no_place);
void plan__delete_app(struct plan *p, const struct app *a);
void plan__remove_app(struct plan *p, const struct app *a);
void plan__remove_oneoff(struct plan *p, const struct service *svc);
void plan__wake(struct plan *p, int64_t at_ms);

#endif
