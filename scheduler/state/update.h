// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/update.h - the update of a service: where it stands and what comes next.
 *
 *            new revision                 all stand
 *   DONE ------------------> ROLLING --------------------> DONE
 *                            |     | too many fail
 *          failure_action:   |     +--> ROLLING_BACK --all stand--> ROLLED_BACK
 *          pause             v                |
 *                          PAUSED <-----------+ too many fail: never a second way back
 *
 * Role     conditions that planner and apply share, like rules.h. A service has an update only when
 *          it served before: else there is nothing to go back to, and nothing to lose. From
 *          ROLLING_BACK on new tasks are of the revision before (state_spec_of); while PAUSED those
 *          of the new one that serve stay. Every new revision of the service begins anew.
 *          A ROLLING update is blocked while the new revision waits for its depends_on. The service
 *          then behaves as if PAUSED, and resumes by itself.
 * Thread   [loop]. Pure but for the functions that take a struct state that is not const.
 */
#ifndef ORLOP_SCHEDULER_STATE_UPDATE_H
#define ORLOP_SCHEDULER_STATE_UPDATE_H

#include "state.h"

enum {
    UPDATE_PROGRESS_MS = 600000, /* a task that has not come to run after this has failed */
    UPDATE_SILENT_MS = 60000,    /* to listen where the one before it does */
    UPDATE_CANARY_MS = 10000, /* by default, the first of several new replicas is watched so long */
    UPDATE_FAILURES = 3,      /* ends in a row, and its node goes on starting it */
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

/* How it is done now: update_config, or rollback_config on the way back. Never NULL. */
const Orlop__UpdateConfig *update_config(const struct service *svc);

/* May a task as the service wants it now run beside OLD, of its slot? Not when both need what only
 * one can have; WHY (may be NULL) says what. */
bool update_can_overlap(const struct task *old, struct err *why);
/* OLD leaves when its replacement stands: order start-first, and they can overlap. */
bool update_starts_first(const struct task *old);

/* The target of SVC writes to no volume and needs no address or device for itself. */
bool update_is_stateless(const struct service *svc);
/* T has crashed, and its revision is reverted. It may still serve between crashes, so it stays
 * until its replacement is ready; and that replacement does not wait for its turn. */
bool update_reverts_crashed(const struct task *t);
/* T runs the revision that the update of its service would go back to. */
bool update_is_last_good(const struct task *t);

/* What T depends on is being replaced, or has come back only just now: that its health check fails
 * is no word about T yet. *WAKE_MS (may be NULL) falls to when it will be. */
bool update_is_disturbed(const struct task *t, int64_t now_ms, int64_t *wake_ms);

/* T listens on fewer of its ports than the one beside it: it is not as good, and has failed after
 * UPDATE_SILENT_MS. */
bool update_is_silent(const struct task *t);
/* T has been silent for UPDATE_SILENT_MS, so it has failed. */
bool update_never_listened(const struct task *t, int64_t now_ms);

/* Ready for as long as it is watched. *WAKE_MS (may be NULL) falls to when that will be. */
bool update_stands(const struct task *t, int64_t now_ms, int64_t *wake_ms);

/* Ready, so that another may be taken down: a new one of an update only when it stands. */
bool update_counts(const struct task *t, int64_t now_ms);

struct update_count {
    uint32_t standing, failed;
    uint32_t away;   /* on nodes that are down */
    bool on_trial;   /* a new task has a node, and has neither stood nor failed yet */
    bool left;       /* some of the other revision are still to go */
    int64_t wake_ms; /* count again then */
    char reason[UPDATE_REASON_MAX];
};
/* WAITS: tasks that are not placed yet have a reason to wait, which is no failure. */
void update_count(const struct state *s, const struct service *svc, int64_t now_ms, bool waits,
                  struct update_count *ret);
/* C, of which no new task can be placed, for the reason WHY. */
void update_has_no_place(const struct service *svc, const char *why, struct update_count *c);
/* How many replicas may be on their way at once; those that have failed, and are let, do not
 * count. BUT (may be NULL): one that is about to have a successor, and so is on its way again. */
uint64_t update_budget(const struct state *s, const struct service *svc, int64_t now_ms,
                       const struct task *but);
/* The phase that follows from C; the present one: none. */
Orlop__UpdatePhase update_next(const struct service *svc, const struct update_count *c);

/* What the revision before needs is still there. */
bool update_can_return(const struct state *s, const struct service *svc, struct err *why);

/* A revision comes that says of SVC what the one did that it would go back to: the update is over,
 * and tasks of that one are as good as new. False: DEF is something else, nothing was done. */
bool update_goes_home(struct service *svc, const struct spec_service *def);
/* A revision comes that says something else of SVC than OLD, the one it had (NULL: the same is
 * tried again): remember what served. */
void update_begin(struct state *s, struct service *svc, struct spec *old);

must_use int update_set_reason(struct service *svc, const char *reason); /* what failed */
void update_end(struct service *svc); /* done, or of no interest any more */

#endif
