// SPDX-License-Identifier: Apache-2.0
/* Predicates on tasks and services. The planner and apply share them, so that an entry is applied only if the
 * condition that it was planned under still holds. Pure; event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_STATE_RULES_H
#define ORLOP_SCHEDULER_STATE_RULES_H

#include "state.h"

/* Whether the state version (compat.h) is at least NUMBER. */
static inline bool state_version_at_least(const struct service *svc, uint32_t number) {
    return svc->app->state->rules >= number;
}

static inline bool rule_state_is_final(Orlop__TaskState s) {
    return s >= ORLOP__TASK_STATE__COMPLETE;
}
static inline bool rule_final(const struct task *t) {
    return rule_state_is_final(t->status.state);
}
/* Wanted, and not ended. */
static inline bool rule_lives(const struct task *t) {
    return t->want == ORLOP__WANT__WANT_RUN && !rule_final(t);
}
static inline bool rule_started(const struct task *t) {
    return t->status.started_unix_ms != 0 || t->status.state == ORLOP__TASK_STATE__RUNNING ||
           t->status.state == ORLOP__TASK_STATE__COMPLETE;
}

/* The desired definition of SVC; NULL if it or its app is removed. */
const struct spec_service *rule_wanted(const struct service *svc);
/* Whether SVC runs to completion. Such a service is never rolled back or moved. */
bool rule_is_oneshot(const struct service *svc);
/* Whether SVC is a finished one-off, which no longer publishes ports. */
bool rule_oneoff_over(const struct service *svc);
/* For quotas: the definition that a tenant's SVC has reverted to after a failed update; otherwise NULL. */
const struct spec_service *rule_reverted_def(const struct service *svc);
/* Whether DEF has a static address or a container_name. */
bool rule_allows_one_replica(const Orlop__Service *def);
uint32_t rule_replicas(const struct service *svc); /* the last slot; 0 when removed */
/* Whether SVC's slots are node numbers. Unused numbers are gaps, which have no tasks and use no quota. */
bool rule_slots_are_nodes(const struct service *svc);
bool rule_is_gap(const struct service *svc, uint32_t slot);
/* Whether SLOT should have a live task: it is a desired replica and was not stopped. */
bool rule_wants(const struct service *svc, uint32_t slot);
/* Precomputed input of rule_wants(), for checking many slots. */
struct wish {
    const struct service *svc;
    const struct spec_service *def; /* rule_wanted */
    uint32_t last_slot;             /* for a global service, each slot also depends on its node */
};
struct wish rule_desired(const struct service *svc);
bool rule_desires(const struct wish *w, uint32_t slot);
uint32_t rule_active(const struct service *svc); /* the number of wanted slots */
/* Whether T is up to date: it has the desired spec and generation, and is with the tasks whose namespaces it shares. */
bool rule_current(const struct task *t);
/* The same, with WANTED precomputed by rule_wanted(). */
bool rule_is_as(const struct task *t, const struct spec_service *wanted);
/* For T on a node that is down: whether it has stopped there, or may run twice. */
bool rule_is_fenced(const struct task *t);
/* Whether T was lost, or replaced while its node was down. It is left out of the node's task set, so the node
 * deletes it. */
static inline bool rule_forgotten(const struct task *t) {
    return t->lost || (t->status.state == ORLOP__TASK_STATE__ORPHANED && !t->superseded);
}
/* Whether T has ended, or was told to stop on a node that is down. A returning node is excepted: it will report the
 * exit, which it could not do for a task that was orphaned first. */
static inline bool rule_out(const struct task *t) {
    if (rule_final(t)) return true;
    if (t->want != ORLOP__WANT__WANT_STOP || !t->node || t->node->up) return false;
    return !t->node->returning_idx || !state_version_at_least(t->service, RULES_RETURNING_TELLS);
}
/* Whether a user has paused the current attempt. */
bool rule_paused(const struct task *t);
bool rule_healthy(const struct task *t); /* regardless of its node's state */
/* Whether T takes requests: running, healthy or without a check, on a node that is up, and not draining. */
bool rule_serving(const struct task *t);
/* The same in N's view, where N itself counts as up. Otherwise a reconnecting node would drop its own running tasks
 * from load balancing. */
bool rule_serving_to(const struct task *t, const struct node *n);
/* Whether T is serving or, for a one-shot service, has completed. */
bool rule_ready(const struct task *t);
/* Whether T exited with 0 and its restart policy leaves it so: neither ready nor failed. */
bool rule_exited_ok(const struct task *t);
/* Whether T ended because its node shut down or lost power. */
bool rule_went_with_node(const struct task *t);
/* Whether T, the newest of its slot, is live or has finished its work. */
bool rule_has_slot(const struct task *t);
/* Whether T ended in a way that its restart policy does not cover, and needs a replacement. */
bool rule_replaceable(const struct task *t);
/* Whether T has ended and stays so until a user acts. */
bool rule_over(const struct task *t);
/* Whether T no longer occupies its slot: it is gone, or its node is down. */
bool rule_slot_free(const struct task *t);
/* A live task in SLOT other than T, as during a start-first update; or NULL. */
const struct task *rule_beside(const struct service *svc, uint32_t slot, const struct task *t);
/* Sets *RET to the node of the tasks whose namespaces T shares, or NULL. -EAGAIN: one is not running yet. */
must_use int rule_joined_node(const struct task *t, const struct node **ret, struct err *why);
/* The newest task of a slot; NULL = none. */
struct task *rule_newest(const struct state *s, const struct service *svc, uint32_t slot);
/* The task that a container name refers to: the slot's newest, or its live predecessor if the newest has ended. */
const struct task *rule_container(const struct state *s, const struct service *svc, uint32_t slot);
/* Whether users see T as a container, running or stopped: it was neither removed nor replaced. */
bool rule_is_container(const struct state *s, const struct task *t);

bool rule_meets(const struct node *n, const char *constraint);
/* Checks DEF's placement constraints against N. */
must_use int rule_allows(const struct node *n, const struct spec_service *def, struct err *why);
/* Whether SVC holds its published ports. With App.ports_at_run, a fully stopped or finished service does not. */
bool rule_has_ports(const struct service *svc);

#endif
