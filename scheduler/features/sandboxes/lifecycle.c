// SPDX-License-Identifier: Apache-2.0
#include "lifecycle.h"

#include <errno.h>

#include "placement.h"
#include "proto/base/str.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"
#include "template_steps.h"

enum {
    UNPLACED_MS =
        15000, /* the sandbox fitted when planned, but another may have taken the capacity */
    PAUSE_RETRY_MS = 60000,
    MEMORY_PATIENCE_MS =
        300000, /* past the deadline by this much, a pause saves only the sandbox's files */
};

const struct task *lifecycle_running_task(const struct state *s, const Orlop__Sandbox *m,
                                          struct err *why) {
    const struct task *t = sandbox_task(s, m);
    if (!t)
        (void) err_say(why, -ENODATA, "the disk of sandbox %s is lost", m->id);
    else if (t->node && !t->node->up)
        (void) err_say(why, -EHOSTDOWN, "the node of sandbox %s is down", m->id);
    else if (t->status.state == ORLOP__TASK_STATE__RUNNING)
        return t;
    else if (t->node || STATE_FEATURES_CALL(check_task_data, t, why) == 0)
        (void) err_say(why, -EHOSTDOWN, "sandbox %s waits for its node, or is restarting%s%.150s",
                       m->id, *t->status.reason ? ": " : "", t->status.reason);
    return NULL;
}

/* --- STARTING --- */

/* Returns NULL while the sandbox may still start. */
static const char *start_failure(const struct sandbox_plan *p, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    const Orlop__Swap *w = snaps_find_app_swap(p->state, sandbox_app_key(m, key));
    const struct task *t = sandbox_task(p->state, m);
    if (w && (w->back || w->phase == ORLOP__SWAP__PHASE__FAILED)) return w->text;
    for (const struct task *k = t; k; k = k->older)
        if (rule_final(k) || k->status.failures)
            return *k->status.reason ? k->status.reason : "its micro-VM has exited";
    if (t && !t->node && p->now_ms - t->created_ms > UNPLACED_MS) return "no node has room for it";
    if (sandbox_app_is_gone(p->state, m)) return "its start was interrupted";
    if (p->now_ms < m->deadline_unix_ms) return NULL;
    return t && *t->status.reason ? t->status.reason : "it has not started within ten minutes";
}

/* A sandbox that has a snapshot of its own keeps it until it runs. */
static enum lifecycle_step plan_failed_start(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                             const char *failure) {
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    next->moving = false;
    next->phase = *m->snapshot ? SANDBOX_PAUSED : SANDBOX_REMOVING;
    next->error = plan_strdup(p, failure);
    next->deadline_unix_ms = p->now_ms + (*m->snapshot ? 0 : LIFECYCLE_ERROR_KEPT_MS);
    return LIFECYCLE_CHANGE;
}

static enum lifecycle_step plan_finished_start(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                               const struct task *t, const char *error) {
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    next->moving = next->boots = false;
    next->phase = SANDBOX_RUNNING;
    next->snapshot = next->origin = plan_strdup(p, "");
    if (sandbox_tenant_keeps_files(p->state, m->tenant)) next->last_pause = m->snapshot;
    next->deadline_unix_ms = p->now_ms + (int64_t) m->timeout_ms;
    if (*t->more->not_resumed) next->memory_lost = t->more->not_resumed;
    if (error) next->error = plan_strdup(p, error);
    return LIFECYCLE_CHANGE;
}

/* Steps: wait for the micro-VM; if it has booted, wait for the ready command. */
static enum lifecycle_step next_step_while_starting(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                                    struct job_result ready) {
    const struct task *t = lifecycle_running_task(p->state, m, NULL);
    const char *failure = t ? NULL : start_failure(p, m);
    if (!t) return failure ? plan_failed_start(p, m, failure) : LIFECYCLE_WAIT;

    const bool has_booted = m->boots || *t->more->not_resumed;
    if (!has_booted || !*m->program->ready || ready.state == JOB_SUCCEEDED)
        return plan_finished_start(p, m, t, NULL);
    if (ready.state == JOB_PENDING && p->now_ms < m->deadline_unix_ms) return LIFECYCLE_FOLLOW_JOB;

    /* Its user may have broken the program, and must still be able to reach the files. */
    failure = ready.state == JOB_FAILED ? ready.error : "the guest does not respond";
    return *m->snapshot ? plan_finished_start(p, m, t, failure) : plan_failed_start(p, m, failure);
}

/* --- RUNNING and PAUSING --- */

bool lifecycle_pause_is_overdue(const Orlop__Sandbox *m) {
    return m->phase == SANDBOX_RUNNING && m->pause_failed_unix_ms >= m->deadline_unix_ms;
}

/* The interval grows while the sandbox is overdue. */
static bool may_retry_pause(const Orlop__Sandbox *m, int64_t now_ms) {
    const int64_t overdue_ms = lifecycle_pause_is_overdue(m) ? now_ms - m->deadline_unix_ms : 0;
    return now_ms - m->pause_failed_unix_ms >= PAUSE_RETRY_MS + overdue_ms / 4;
}

bool lifecycle_can_move(const struct state *s, const Orlop__Sandbox *m, struct err *why) {
    const struct task *t = lifecycle_running_task(s, m, why);
    return t && placement_choose(s, t->def, &(struct placement_wish){.id = m->id}, why);
}

static bool has_lost_its_disk(const struct state *s, const Orlop__Sandbox *m) {
    struct err why = {0};
    return !lifecycle_running_task(s, m, &why) && why.code == -ENODATA;
}

/* After a restore of the cluster, the snapshot may still be on its way. */
static enum lifecycle_step plan_return_to_last_pause(struct sandbox_plan *p,
                                                     const Orlop__Sandbox *m) {
    const Orlop__Snap *saved = sandbox_find_snapshot(p->state, m->tenant, m->last_pause);
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    next->phase = SANDBOX_PAUSED;
    next->snapshot = m->last_pause;
    next->last_pause = next->error = plan_strdup(p, "");
    next->deadline_unix_ms = p->now_ms;
    next->files_lost_since_unix_ms = saved ? saved->moment_unix_ms : m->started_unix_ms;
    return LIFECYCLE_CHANGE;
}

static enum lifecycle_step next_step_while_running(struct sandbox_plan *p,
                                                   const Orlop__Sandbox *m) {
    const struct task *t = sandbox_task(p->state, m);
    struct err why = {0};
    if (*m->last_pause && has_lost_its_disk(p->state, m)) return plan_return_to_last_pause(p, m);
    if (p->now_ms < m->deadline_unix_ms) {
        if (!t || !t->node || t->node->mode != ORLOP__NODE_MODE__NODE_DRAINING ||
            !may_retry_pause(m, p->now_ms) || !lifecycle_can_move(p->state, m, NULL))
            return LIFECYCLE_WAIT;
        run_plan_pause(p, m, true);
        p->sandbox.moving = true;
        p->sandbox.timeout_ms = (uint64_t) (m->deadline_unix_ms - p->now_ms);
    } else if (m->settings->pause_on_timeout && lifecycle_running_task(p->state, m, &why)) {
        if (!may_retry_pause(m, p->now_ms)) return LIFECYCLE_WAIT;
        const bool gives_up = m->pause_failed_unix_ms - m->deadline_unix_ms > MEMORY_PATIENCE_MS;
        run_plan_pause(p, m, !m->settings->pause_without_memory && !gives_up);
    } else if (why.code == -EHOSTDOWN) {
        return LIFECYCLE_WAIT;
    } else {
        run_plan_removal(p, m);
    }
    return LIFECYCLE_CHANGE;
}

static enum lifecycle_step next_step_while_pausing(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                                   const char *capture_error) {
    struct err why = {0};
    const bool saved = sandbox_find_snapshot(p->state, m->tenant, m->snapshot) != NULL;
    if (!saved && !capture_error && lifecycle_running_task(p->state, m, &why))
        return LIFECYCLE_CAPTURE;
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    if (saved) {
        next->phase = SANDBOX_PAUSED;
        next->last_pause = plan_strdup(p, "");
        next->deadline_unix_ms = p->now_ms;
        return LIFECYCLE_CHANGE;
    }
    next->phase = SANDBOX_RUNNING;
    next->moving = false;
    next->snapshot = plan_strdup(p, "");
    next->error = plan_strdup(p, capture_error ? capture_error : why.text);
    next->pause_failed_unix_ms = p->now_ms;
    return LIFECYCLE_CHANGE;
}

/* --- PAUSED and REMOVING --- */

/* Whether the sandbox's app still exists because a swap blocked its removal, and can be removed now. */
static bool can_remove_sandbox_app(const struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    const struct app *a = sandbox_app(s, m);
    return ((a && !a->removing) || sandbox_active_swap(s, m)) &&
           swaps_check_removal(s, sandbox_app_key(m, key), NULL) == 0;
}

static enum lifecycle_step plan_resume_after_move(struct sandbox_plan *p, const Orlop__Sandbox *m) {
    struct err why = {0};
    if (run_plan_resume(p, m, m->timeout_ms, true, &why) == 0) return LIFECYCLE_CHANGE;
    plan_init_sandbox(p, p->state, p->arena, p->now_ms);
    plan_edit_sandbox(p, m)->moving = false;
    p->sandbox.error = plan_strdup(p, why.text);
    return LIFECYCLE_CHANGE;
}

static bool is_unwanted(const struct sandbox_plan *p, const Orlop__Sandbox *m) {
    const int64_t expiry_ms = sandbox_expiry_unix_ms(p->state, m);
    if (m->phase == SANDBOX_REMOVING) return false;
    return m->helper ? !template_wants_helper(p->state, m) : expiry_ms && p->now_ms >= expiry_ms;
}

enum lifecycle_step lifecycle_next(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                   const struct step_facts *facts) {
    if (is_unwanted(p, m)) {
        run_plan_removal(p, m);
        return LIFECYCLE_CHANGE;
    }
    if (m->phase == SANDBOX_STARTING) return next_step_while_starting(p, m, facts->job);
    if (m->phase == SANDBOX_RUNNING) return next_step_while_running(p, m);
    if (m->phase == SANDBOX_PAUSING) return next_step_while_pausing(p, m, facts->capture_error);
    if (can_remove_sandbox_app(p->state, m)) {
        (void) plan_edit_sandbox(p, m);
        return LIFECYCLE_CHANGE;
    }
    if ((m->phase == SANDBOX_PAUSED && !m->moving) || !sandbox_app_is_gone(p->state, m))
        return LIFECYCLE_WAIT;
    if (m->phase == SANDBOX_PAUSED) return plan_resume_after_move(p, m);
    if (*m->error && p->now_ms < m->deadline_unix_ms) return LIFECYCLE_WAIT;
    (void) plan_edit_sandbox(p, m);
    p->change.remove = true;
    return LIFECYCLE_CHANGE;
}
