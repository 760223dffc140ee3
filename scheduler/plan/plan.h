// SPDX-License-Identifier: Apache-2.0
/* The planner: compares an app's desired state with its tasks, and proposes log entries. Pure; event loop only.
 * A plan can be stale, so apply checks each precondition again (state/rules.h). The planner keeps only an index of
 * the state, so a new leader needs no handover. Work beyond PLAN_ENTRIES_MAX or PLAN_MANY_MAX waits for the next
 * plan.
 * Golden traces are in tests/unit/scheduler/scenarios. */
#ifndef ORLOP_SCHEDULER_PLAN_PLAN_H
#define ORLOP_SCHEDULER_PLAN_PLAN_H

#include "gate.h"
#include "place.h"

enum {
    PLAN_ENTRIES_MAX = 512,
    PLAN_MANY_MIN = 16,      /* empty slots of a service that justify a bulk entry */
    PLAN_MANY_MAX = 2000,    /* tasks in bulk entries; their events must fit in the ring */
    PLAN_SCAN_MAX = 8192,    /* tasks looked at, after which other apps wait for the next plan */
    PLAN_DRAIN_MS = 2000,    /* from TaskDrain to TaskStop at the latest */
    PLAN_ONEOFF_MS = 600000, /* `run --rm`: time for the client to read the output and remove it */
    PLAN_ENDED_MS = 2000,    /* App.remove_ended: time for waiting clients to get the exit status */
    PLAN_MOVES_MAX = 8,      /* concurrent moves for each tenant, and for administrators */
    PLAN_ROOM_MS = 1000,     /* retry interval for finding another node */
    PLAN_PLACE_MS = 5000,    /* an update that fits on no node has failed after this */
    PLAN_DEPENDS_MS = 30000, /* longest wait for dependencies when a task is rescheduled */
};

/* Preemption state of one plan (preempt.h). */
struct preempting {
    struct index victims; /* tasks that this plan preempts */
    uint32_t found;       /* successful full searches for the current app */
    uint32_t in_vain;     /* failed full searches; tenants only */
    uint32_t all;         /* all searches, even of one node; tenants only */
    /* The cached result of preempt_find_node(), and its key. */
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
    size_t looked;   /* tasks examined */
    size_t n_many;   /* tasks created by bulk entries */
    bool full;       /* plan again at once after these are applied */
    int64_t wake_ms; /* when to plan again even without a change; INT64_MAX: never */
    /* Whether N has the images of OLD's replacement: 0, -EINPROGRESS, or why they cannot be fetched.
     * NULL, as in a dry run: every node has them. */
    int (*check_images)(void *ctx, const struct task *old, const struct node *n, struct err *why);
    void *ctx;
    struct loads loads;
    struct swap_hold *holds;         /* swap_holds.h */
    const struct service *holds_for; /* the service being placed; NULL: not collected yet */
    struct gate_memo gates;
    struct preempting preempting;
    struct map new_volumes; /* volume_groups.h */
    struct index above;     /* by tenant: 1 + is_over_quota() */
    struct index moving;    /* moves in progress, by tenant; empty: not counted yet */
    struct index networks, picked, given, aux; /* IP allocation state (address.c) */
    int error;                                 /* -ENOMEM */
};

void plan_init(struct plan *p, const struct state *s, int64_t now_ms, uint64_t acked_idx);
void plan_fini(struct plan *p);
/* Whether further apps must wait for the next plan. */
static inline bool plan_is_over(const struct plan *p) {
    return p->full || p->looked >= PLAN_SCAN_MAX;
}
/* Raises the state version as far as all nodes allow (proto/model/upgrade.h). Call before planning apps. */
void plan_state_version(struct plan *p);
/* Whether ID is the planner's reserved client ID. A client using it could make the planner's writes look stale. */
bool plan_is_client(const uint8_t id[static 16]);
/* Add the entries for A. 0 or -ENOMEM. */
must_use int plan_app(struct plan *p, const struct app *a);

/* Checks whether another node can run T's replacement. For `why`. */
must_use int plan_moves_to(const struct state *s, const struct task *t, struct err *why);

/* Predicts whether the replacement of serving task T can run beside it. -EBUSY: only after T is gone; -ENOSPC: on no
 * node. */
must_use int plan_successor(const struct state *s, const struct task *t, struct err *why);

/* Why is T not assigned yet? 0 = it could be. For `why` and task lists. */
must_use int plan_waiting(const struct state *s, const struct task *t, uint64_t acked_idx,
                          struct err *why);
/* The same, for callers that have already checked depends_on. */
must_use int plan_waiting_behind_gate(const struct state *s, const struct task *t,
                                      uint64_t acked_idx, struct err *why);

/* Internal to the planner. */

/* Appends an entry and returns its body, of type DESC. NULL: full, or out of memory (p->error). */
void *plan__add(struct plan *p, Orlop__Entry__WhatCase what,
                const ProtobufCMessageDescriptor *desc);
void plan__create(struct plan *p, const struct service *svc, uint32_t slot,
                  const struct task *replaces);
void plan__drain(struct plan *p, const struct task *t);
/* Drains T before its replacement starts, because no node has capacity for both. */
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
