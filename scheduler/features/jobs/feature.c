// SPDX-License-Identifier: Apache-2.0
/* The jobs feature: services that run on a schedule. */

#include "jobs.h"
#include "proto/base/mem.h"
#include "scheduler/api/why.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/core/task_report.h"
#include "scheduler/core/tenant_limit.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/derive.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "state/cron.h"
#include "state/jobs.h"

static void report_memory_limit(struct sched *s, const char *tenant) {
    struct ratelimit *events =
        tenant_limit_find_or_add_row(s, feature_data(s, &jobs_feature), tenant, sizeof *events);
    if (events)
        tenant_limit_emit_event(s, events, tenant,
                                "scheduler memory: its jobs cannot run; lower `keep` to free some");
}

static void free_jobs_data(struct sched *s) {
    tenant_limit_fini(feature_data(s, &jobs_feature));
}

/* A run costs as much to apply as `orlop run`, so it waits for the tenant's request budget. */
static size_t runs_allowed(struct sched *s, const struct app *a) {
    const char *tenant = a->spec->app->tenant;
    if (!*tenant || !a->spec->has_jobs) return SIZE_MAX;
    if (cpu_budget_wait_ms(s, a->name, CPU_BUDGET_REQUESTS)) return 0;
    size_t left = quota_bytes_job_runs_left(&s->state, tenant);
    if (!left) report_memory_limit(s, tenant);
    return left < JOBS_TENANT_RUNS ? left : JOBS_TENANT_RUNS;
}

static int plan_runs(struct sched *s, struct plan *p, const struct app *a, int64_t wall_ms) {
    return cron_plan_limited(p, a, wall_ms, runs_allowed(s, a));
}

/* T is the task of run M, or NULL if it has none yet. */
static void explain_run(struct why *w, const Orlop__JobRun *m, const struct task *t) {
    why_printf(w, "%s, %s%s: %s%s%s", m->name, m->for_unix_ms ? "for " : "", m->due, m->state,
               *m->detail ? ": " : "", m->detail);
    if (t && t->status.state == ORLOP__TASK_STATE__FAILED && t->status.started_unix_ms)
        why_attach_log(w, t, t->status.ended_unix_ms);
    if (t) why_restarts(w, t, m->name);
    if (*m->detail) w->healthy = false;
}

static bool explain_task(struct why *w, const struct task *t) {
    const Orlop__JobRun *run = jobs_run_of(t->service) ? describe_run(&w->d, t->service) : NULL;
    if (run) explain_run(w, run, t);
    return run != NULL;
}

/* Explains the job's schedule, its active runs and the last run that ended. */
static void explain_job(struct why *w, const struct service *job) {
    const Orlop__JobInfo *m = jobs_schedule(job, NULL) ? describe_job(&w->d, job) : NULL;
    char full[TENANT_FULL_MAX];
    bool has_ended = false;
    for (size_t i = 0; m && i < m->n_runs; i++) {
        const struct task *t =
            state_task_named(w->d.s, tenant_beside(job->app->name, m->runs[i]->name, full));
        bool ended = t && rule_final(t);
        if (!ended || !has_ended) explain_run(w, m->runs[i], t);
        has_ended |= ended;
    }
    if (m && !release_job_def(job))
        why_printf(w, "%s: does not run until its release is accepted", job->name);
    else if (m && release_is_pending_for(job))
        why_printf(w, "%s: runs revision %llu until a newer release is accepted", job->name,
                   (unsigned long long) release_accepted_spec_of(job)->revision);
    if (m && m->skipped)
        why_printf(w, "%s: %s (%llu skipped in all)", job->name, m->skipped_why,
                   (unsigned long long) m->skipped);
    if (m && m->stopped)
        why_printf(w, "%s: its schedule is stopped; resume it with `orlop start %s`", job->name,
                   job->name);
    else if (m)
        why_printf(w, "%s: runs on schedule \"%s\" (%s)%s%s", job->name, m->schedule, m->timezone,
                   *m->next ? ", next at " : "", m->next);
}

/* False: RUN has no result, because it is still active, a user has stopped it, or the next run has replaced it. */
static bool report_run_result(const struct problem_sink *to, const struct app_facts *facts,
                              const struct service *svc, const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    const char *name = jobs_container_name(run);
    const enum job_stop stopped = jobs_stop_code(run);
    struct finding f = {.kind = PROBLEM_JOB_FAILED, .service = svc};
    struct err why;
    if (!t) return false;
    if (jobs_completed(run)) return true;
    f.since_ms = t->ended_ms;
    if (stopped == JOB_STOP_REPLACED) return false;
    if (stopped) {
        if (stopped == JOB_STOP_TIMEOUT) f.kind = PROBLEM_JOB_TIMED_OUT;
        problem_report(to, f, "%s was stopped: %s", name, run->job.text);
        return true;
    }
    if (run->n_resting || !(rule_final(t) || facts->crash_loops(t, to->now_ms))) return false;
    facts->trouble(facts->ctx, t, &why);
    f.template = "fix the error in `orlop -p APP logs SERVICE`; the next successful run clears "
                 "this, and `orlop -p APP job run SERVICE` starts one";
    problem_report(to, f, "%s: %s", name, task_report_strip_failed_prefix(why.text));
    return true;
}

/* Only the newest run that has a result determines whether the job has failed. */
static void report_job_problems(const struct problem_sink *to, const struct app_facts *facts,
                                const struct service *svc, const struct runs *all) {
    const struct runs runs = jobs_runs_of(all, svc->name);
    if (svc->job.stopped || !runs.n) return;
    (void) problems_check_placement(to, facts, svc, jobs_task_of_run(runs.v[0]));
    for (size_t i = 0; i < runs.n; i++)
        if (report_run_result(to, facts, svc, runs.v[i])) return;
}

static int report_app_job_problems(const struct problem_sink *to, const struct app *a,
                                   const struct app_facts *facts) {
    struct runs runs = {0};
    if (!a->spec->has_jobs) return 0;
    int r = jobs_list_app_runs(a, &runs);
    map_each_while (!r, struct service, svc, &a->services)
        if (problems_is_monitored(svc) && jobs_schedule(svc, NULL))
            report_job_problems(to, facts, svc, &runs);
    mem_free(runs.v);
    return r;
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__JOB_RUN, .entry = ORLOP__ENTRY__WHAT_JOB_RUN},
    {ORLOP__METHOD__JOB_LIST, .handler = api__job_list},
    {0},
};

const struct feature jobs_feature = {
    .methods = methods,
    .data_size = sizeof(struct map), /* tenant -> rate limit of its events */
    .fini = free_jobs_data,
    .plan_due = plan_runs,
    .service_status = describe_schedule,
    .app_problems = report_app_job_problems,
    .why_task = explain_task,
    .why_service = explain_job,
};
