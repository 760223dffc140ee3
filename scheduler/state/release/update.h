// SPDX-License-Identifier: Apache-2.0
/* The state machine of a service's rolling update, shared by the planner and apply. Event loop only.
 *
 *            new revision                 all stable
 *   DONE ------------------> ROLLING --------------------> DONE
 *                            |     | too many fail
 *          failure_action:   |     +--> ROLLING_BACK --all stable-> ROLLED_BACK
 *          pause             v                |
 *                          PAUSED <-----------+ too many fail: no second rollback
 *
 * Only a service that has served gets an update, and each new revision restarts it. From ROLLING_BACK on, new tasks
 * use the last good revision (state_spec_of). While PAUSED, serving tasks of the new revision stay. A ROLLING update
 * is blocked while the new revision waits for its depends_on: it behaves as if PAUSED, and resumes by itself. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_UPDATE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_UPDATE_H

#include "scheduler/state/state.h"

enum {
    UPDATE_PROGRESS_MS = 600000, /* deadline for a new task to run */
    UPDATE_SILENT_MS = 60000,    /* deadline to listen on its predecessor's ports */
    UPDATE_CANARY_MS = 10000,    /* default monitoring period for the first of several replicas */
    UPDATE_FAILURES = 3,         /* consecutive crashes that count as failure */
    UPDATE_REASON_MAX = 400,
};

/* The new revision waits for its depends_on. Meanwhile the service runs the last good one. */
static inline bool update_is_blocked(const struct service *svc) {
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING &&
           state_spec_of(svc) != state_newest_spec(svc);
}

/* svc->update.reason says why. */
static inline bool update_has_failed(const struct service *svc) {
    return svc->update.phase >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
}

/* Replicas are being replaced with the newest revision. */
static inline bool update_is_advancing(const struct service *svc) {
    return svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING && !update_is_blocked(svc);
}

static inline bool update_is_under_way(const struct service *svc) {
    return update_is_advancing(svc) ||
           svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
}

/* The definition that SVC is heading for: rule_wanted(), but the newest one while the update is
 * blocked. gate_check() on it tells what the update waits for. */
const struct spec_service *update_target(const struct service *svc);

extern const Orlop__UpdateConfig update_default_config; /* where the file has none */

/* The active update_config or, during a rollback, rollback_config. Never NULL. */
const Orlop__UpdateConfig *update_config(const struct service *svc);

/* Whether OLD and its replacement can run together. If not, WHY (may be NULL) names the exclusive resource. */
bool update_can_overlap(const struct task *old, struct err *why);
/* The same without a reason: OLD then runs until its replacement is stable. */
bool update_starts_first(const struct task *old);

/* The target of SVC writes to no volume and needs no address or device for itself. */
bool update_is_stateless(const struct service *svc);
/* T has crashed, and its revision is reverted. It may still serve between crashes, so it stays
 * until its replacement is ready; and that replacement does not wait for its turn. */
bool update_reverts_crashed(const struct task *t);
/* T runs the revision that the update of its service would go back to. */
bool update_is_last_good(const struct task *t);

/* Whether a dependency of T is being replaced or has just returned, so that failed health checks do not count yet.
 * Lowers *WAKE_MS (may be NULL) to when they will. */
bool update_is_disturbed(const struct task *t, int64_t now_ms, int64_t *wake_ms);

/* Whether T is less reachable than the task that it replaces: it listens on fewer ports, or its node is isolated
 * (reach.h). It fails after UPDATE_SILENT_MS. */
bool update_is_silent(const struct task *t);
/* T has been silent for UPDATE_SILENT_MS, so it has failed. */
bool update_never_listened(const struct task *t, int64_t now_ms);

/* Whether T has been ready for its monitoring period. Lowers *WAKE_MS (may be NULL) to the period's end. */
bool update_is_stable(const struct task *t, int64_t now_ms, int64_t *wake_ms);

/* Whether T counts as available: ready and, if new in this update, stable. */
bool update_counts(const struct task *t, int64_t now_ms);

struct update_count {
    uint32_t standing, failed;
    uint32_t away;   /* on nodes that are down */
    bool on_trial;   /* a new task is assigned, but neither stable nor failed yet */
    bool left;       /* tasks of the other revision remain */
    int64_t wake_ms; /* count again then */
    char reason[UPDATE_REASON_MAX];
};
/* WAITS: tasks that are not placed yet have a reason to wait, which is no failure. */
void update_count(const struct state *s, const struct service *svc, int64_t now_ms, bool waits,
                  struct update_count *ret);
/* Marks all replicas in C as failed, because no new task can be placed. */
void update_has_no_place(const struct service *svc, const char *why, struct update_count *c);
/* How many replicas may be replaced at once; tolerated failures do not count. BUT (may be NULL) is about to be
 * replaced, and so counts again. */
uint64_t update_budget(const struct state *s, const struct service *svc, int64_t now_ms,
                       const struct task *but);
/* The slot of NEWEST has a tolerated failure, which update_budget includes until the slot gets another new task. */
bool update_slot_raises_budget(const struct state *s, const struct task *newest, int64_t now_ms);
/* The next phase given C; the current one if nothing changes. */
Orlop__UpdatePhase update_next(const struct service *svc, const struct update_count *c);

/* Whether the networks and ports of the rollback target are still available. */
bool update_can_roll_back(const struct state *s, const struct service *svc, struct err *why);

/* If the new definition DEF equals the rollback target, ends the update, keeps the target's tasks and returns true. */
bool update_cancel_if_reverted(struct service *svc, const struct spec_service *def);
/* Whether the definition of SVC in OLD (may be NULL) serves, or has worked and is only interrupted. */
bool update_has_served(const struct service *svc, const struct spec *old);
/* Starts an update from revision OLD (NULL: a retry), and records the serving revision as the rollback target. */
void update_begin(struct state *s, struct service *svc, struct spec *old);

must_use int update_set_reason(struct service *svc, const char *reason); /* what failed */
void update_end(struct service *svc); /* completed or abandoned */

void update_clear(struct service *svc); /* the same, if the accepted definition stays */
void update_describe_failure(const struct task *t, char ret[static UPDATE_REASON_MAX]);
/* Whether T is ready, but listens on none of the routed or published ports of DEF. */
bool update_listens_nowhere(const struct task *t, const Orlop__Service *def);
/* Adds such a T to C if it has had enough time. */
void update_wait_for_port(const struct task *t, int64_t now_ms, struct update_count *c);
/* Adds T, which is not stable, to C if it has failed. WAITS as for update_count(). */
void update_count_failure(const struct task *t, int64_t now_ms, bool waits, struct update_count *c);

#endif
