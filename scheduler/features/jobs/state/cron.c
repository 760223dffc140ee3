// SPDX-License-Identifier: Apache-2.0
#include "cron.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/features/jobs/state/job_app.h"
#include "scheduler/features/jobs/state/jobs.h"
#include "scheduler/state/rules.h"

enum {
    RETRIES_MAX = 6,      /* of a run without `max_attempts`, once the next run is due */
    RECENT_FAILURE_S = 5, /* a restart can be over between two checks */
};

struct job_scan {
    struct plan *p;
    int64_t wall_s;
    const struct service *job;
    const Orlop__Schedule *def;
    struct schedule when;
    struct runs runs;
    size_t left;   /* due runs that this pass may still plan */
    bool clearing; /* a stuck run is being stopped: the next run waits instead of being skipped */
};

static void add_job_due_entry(const struct job_scan *l, Orlop__EntryJobDue__What what,
                              int64_t at_s) {
    Orlop__EntryJobDue *e =
        plan__add(l->p, ORLOP__ENTRY__WHAT_JOB_DUE, &orlop__entry_job_due__descriptor);
    if (!e) return;
    e->app = l->job->app->name;
    e->service = l->job->name;
    e->after_unix_s = l->job->job.last_s;
    e->at_unix_s = at_s;
    e->what = what;
    if (what != ORLOP__ENTRY_JOB_DUE__WHAT__BEGIN)
        e->missed = schedule_count_runs_between(&l->when, e->after_unix_s, at_s, JOBS_MISSED_MAX);
}

/* Compares whole seconds, the resolution of the schedule. */
static bool is_past_start_deadline(const struct job_scan *l, int64_t at_s) {
    return l->def->deadline_ms && (l->wall_s - at_s) * 1000 > (int64_t) l->def->deadline_ms;
}

static void plan_next_run(struct job_scan *l) {
    int64_t last_s = l->job->job.last_s;
    if (!last_s || last_s > l->wall_s + CRON_CORRECTION_S) {
        add_job_due_entry(l, ORLOP__ENTRY_JOB_DUE__WHAT__BEGIN, l->wall_s);
        return;
    }
    int64_t at_s = schedule_last_run_between(&l->when, last_s, l->wall_s);
    if (!at_s || !l->left) return;
    bool late = is_past_start_deadline(l, at_s),
         blocked = jobs_check_overlap(l->def, &l->runs, l->p->now_ms, NULL) < 0;
    if (blocked && (l->def->deadline_ms || l->clearing) && !late)
        return; /* the run may still start later */
    l->left--;
    add_job_due_entry(
        l, late && !blocked ? ORLOP__ENTRY_JOB_DUE__WHAT__LATE : ORLOP__ENTRY_JOB_DUE__WHAT__RUN,
        at_s);
}

/* T is waiting for a restart, or was just restarted. A retry that keeps running may still succeed. */
static bool is_retrying(const struct job_scan *l, const struct task *t) {
    if (t->status.state != ORLOP__TASK_STATE__RUNNING) return t->status.failures > 0;
    int64_t ended_s = t->more->last_ended_unix_ms / 1000;
    return t->status.restarts && ended_s > l->wall_s - RECENT_FAILURE_S &&
           ended_s < l->wall_s + RECENT_FAILURE_S;
}

static bool is_outdated(const struct job_scan *l, const struct service *run) {
    int r = job_app_run_is_outdated(l->job, run);
    if (r < 0) l->p->error = r;
    return r > 0;
}

/* A run that makes no progress must not block the schedule. */
static enum job_stop why_stuck(const struct job_scan *l, const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    const Orlop__RestartPolicy *policy = t->def->def->restart;
    bool retrying = is_retrying(l, t);
    if (!retrying && rule_started(t)) return JOB_STOP_NONE;
    if (retrying && is_outdated(l, run)) return JOB_STOP_FAILING_OUTDATED;
    int64_t created_s = l->wall_s - (l->p->now_ms - t->created_ms) / 1000;
    if (!schedule_last_run_between(&l->when, created_s, l->wall_s)) return JOB_STOP_NONE;
    if (!retrying) return is_outdated(l, run) ? JOB_STOP_UNSTARTED_OUTDATED : JOB_STOP_NONE;
    bool exhausted = policy && !policy->max_attempts && t->status.restarts >= RETRIES_MAX;
    return exhausted ? JOB_STOP_RETRIES_EXHAUSTED : JOB_STOP_NONE;
}

static enum job_stop why_to_stop(const struct job_scan *l, const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    int64_t for_s = jobs_run_of(run)->for_unix_s;
    if (!t || run->n_resting) return JOB_STOP_NONE;
    if (!t->node && for_s && is_past_start_deadline(l, for_s)) return JOB_STOP_DEADLINE;
    bool too_long =
        l->def->timeout_ms && l->p->now_ms - t->created_ms >= (int64_t) l->def->timeout_ms;
    return too_long ? JOB_STOP_TIMEOUT : why_stuck(l, run);
}

static void add_job_stop_entry(const struct job_scan *l, const struct service *run,
                               enum job_stop reason) {
    Orlop__EntryJobStop *e =
        plan__add(l->p, ORLOP__ENTRY__WHAT_JOB_STOP, &orlop__entry_job_stop__descriptor);
    if (!e) return;
    e->app = run->app->name;
    e->service = run->name;
    e->reason = jobs_stop_encode(reason);
}

/* RUN is stopped as stuck, and its node can end it. */
static bool is_stuck_run_stopping(const struct service *run, enum job_stop reason) {
    const struct task *t = jobs_task_of_run(run);
    if (!t || rule_final(t) || (t->node && !t->node->up)) return false;
    return reason == JOB_STOP_FAILING_OUTDATED || reason == JOB_STOP_UNSTARTED_OUTDATED ||
           reason == JOB_STOP_RETRIES_EXHAUSTED;
}

/* Successful and failed runs have separate history limits, so neither kind evicts the other. */
static void plan_run_cleanup(struct job_scan *l) {
    uint32_t completed = 0, others = 0;
    l->clearing = false;
    for (size_t i = 0; i < l->runs.n; i++) {
        const struct service *run = l->runs.v[i];
        bool over = rule_oneoff_over(run);
        const enum job_stop reason = over ? JOB_STOP_NONE : why_to_stop(l, run);
        if (reason) add_job_stop_entry(l, run, reason);
        l->clearing |= is_stuck_run_stopping(run, reason ? reason : jobs_stop_code(run));
        if (over && (jobs_completed(run) ? ++completed : ++others) > l->def->keep)
            plan__remove_oneoff(l->p, run);
    }
}

int cron_plan_limited(struct plan *p, const struct app *a, int64_t wall_ms, size_t most) {
    struct job_scan l = {.p = p, .wall_s = wall_ms / 1000, .left = most};
    struct runs all;
    if (!a->spec->has_jobs || l.wall_s <= 0 || l.wall_s > ZONE_LAST_S) return 0;
    if (jobs_list_app_runs(a, &all) < 0) return -ENOMEM;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        l.job = map_get(&a->services, a->spec->app->services[i]->name);
        l.def = l.job ? jobs_schedule(l.job, &l.when) : NULL;
        if (!l.def) continue;
        l.runs = jobs_runs_of(&all, l.job->name);
        plan_run_cleanup(&l);
        if (!l.job->job.stopped) plan_next_run(&l);
    }
    mem_free(all.v);
    return p->error;
}

int cron_plan(struct plan *p, const struct app *a, int64_t wall_ms) {
    return cron_plan_limited(p, a, wall_ms, SIZE_MAX);
}
