// SPDX-License-Identifier: Apache-2.0
/* Job entries: scheduled runs, manual runs and stopping runs. No clock is read here.
 * Each entry names its scheduled time and the previous one, so a duplicate from a second leader is rejected. The
 * same entry creates the run and advances the schedule, so no run is lost. */
#include <errno.h>
#include <stdio.h>

#include "apply_job.h"
#include "job_app.h"
#include "jobs.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/features/tenants/state/quota_lingering.h"

static int set_status_text(struct service *svc, const char *text) {
    mem_free(svc->job.text);
    return (svc->job.text = mem_strdup(text)) ? 0 : -ENOMEM;
}

static int find_job(const struct state *s, const char *app, const char *service,
                    struct service **ret, struct err *why) {
    const struct app *a = state_app(s, app);
    if (!a) return err_say(why, -ENOENT, "there is no app %s", tenant_bare(app));
    if (a->removing) return err_say(why, -EBUSY, "app %s is being removed", tenant_bare(app));
    *ret = map_get(&a->services, service);
    if (*ret && jobs_schedule(*ret, NULL)) return 0;
    return err_say(why, -ENOENT, "app %s has no service %.64s with a schedule", tenant_bare(app),
                   service);
}

/* --- runs ------------------------------------------------------------------------------------ */

/* Stops RUN as `orlop stop` would. A run that has no task yet is removed. */
static int stop_run(struct state *s, struct service *run, const char *reason) {
    if (rule_oneoff_over(run) || run->n_resting) return 0;
    const struct task *t = jobs_task_of_run(run);
    state__emit(s, CHANGE_JOB_TOLD, run->app, run, t, reason);
    if (!t) return apply__drop_oneoff(s, run);
    run->n_resting += slots_add(&run->resting, 1);
    state__bump(&run->mod, &run->mod_before, s->applied_idx);
    state__touch_service(s, run);
    return set_status_text(run, reason);
}

static int stop_replaced_runs(struct state *s, const Orlop__Schedule *def, const struct runs *runs,
                              const char *next) {
    char text[ERR_TEXT_MAX];
    int e = 0;
    for (size_t i = 0; i < runs->n && !e; i++) {
        bool lost = jobs_run_is_on_lost_node(runs->v[i], s->now_ms);
        snprintf(text, sizeof text, "%s%s%s", lost ? "its node is down, and " : "", next,
                 jobs_stop_encode(JOB_STOP_REPLACED));
        if (lost || def->overlap == ORLOP__SCHEDULE__OVERLAP__REPLACE)
            e = stop_run(s, runs->v[i], text);
    }
    return e;
}

/* Removes finished runs, oldest first, until the tenant is within its disk quota. */
static int evict_runs_for_quota(struct state *s, const struct service *job, struct runs *runs) {
    uint64_t excess = 0;
    int e = quota_disk_excess(s, job->app->spec->app->tenant, &excess);
    for (size_t i = runs->n; !e && excess && i--;) {
        uint64_t bytes = quota_lingering_oneoff_disk_bytes(runs->v[i]);
        if (!bytes) continue;
        excess -= bytes < excess ? bytes : excess;
        e = apply__drop_oneoff(s, runs->v[i]);
        memmove(&runs->v[i], &runs->v[i + 1], (--runs->n - i) * sizeof(struct service *));
    }
    return e;
}

/* RET receives the name of the run's container. */
static int start_run(struct state *s, struct service *job, int64_t for_s,
                     char ret[static STATE_NAME_MAX], struct err *why) {
    const Orlop__Schedule *def = jobs_schedule(job, NULL);
    struct runs all;
    struct arena arena;
    Orlop__AppRunRequest r;
    if (jobs_list_app_runs(job->app, &all) < 0) return -ENOMEM;
    struct runs before = jobs_runs_of(&all, job->name);
    arena_init(&arena, SPEC_BUDGET_BYTES);
    int e = jobs_check_overlap(def, &before, s->now_ms, why);
    if (!e) e = job_app_make_run_request(job, for_s, &arena, &r, why);
    if (!e) e = apply__app_run(s, &r, why);
    if (!e) {
        job->job.runs = r.app->services[0]->oneoff->run;
        snprintf(ret, STATE_NAME_MAX, "%s", r.app->services[0]->container_name);
        e = evict_runs_for_quota(s, job, &before);
    }
    if (!e) e = stop_replaced_runs(s, def, &before, ret);
    arena_fini(&arena);
    mem_free(all.v);
    return e;
}

/* A run stores a copy of its job and the job's dependencies, so it gets the same tenant quota
 * checks as `orlop run`. */
static int check_run_tenant_quota(const struct state *s, const struct service *job,
                                  struct err *why) {
    struct arena arena;
    Orlop__AppRunRequest r;
    arena_init(&arena, SPEC_BUDGET_BYTES);
    int e = job_app_make_run_request(job, 0, &arena, &r, why);
    if (!e) e = apply__admits_oneoff(s, &r, why);
    arena_fini(&arena);
    return e;
}

int apply__admits_job_run(const struct state *s, const Orlop__JobRunRequest *r, struct err *why) {
    struct service *job;
    struct runs all;
    int e = find_job(s, r->app, r->service, &job, why);
    if (!e) e = jobs_list_app_runs(job->app, &all);
    if (e < 0) return e;
    const struct runs own = jobs_runs_of(&all, job->name);
    e = jobs_check_overlap(jobs_schedule(job, NULL), &own, s->now_ms, why);
    mem_free(all.v);
    return e || !*job->app->spec->app->tenant ? e : check_run_tenant_quota(s, job, why);
}

int apply__job_run(struct state *s, const Orlop__JobRunRequest *r, struct buf *answer,
                   struct err *why) {
    struct service *job;
    char name[STATE_NAME_MAX];
    int e = find_job(s, r->app, r->service, &job, why);
    if (!e) e = start_run(s, job, 0, name, why);
    if (e < 0) return e;
    Orlop__JobRunAnswer m = ORLOP__JOB_RUN_ANSWER__INIT;
    m.name = name;
    return apply__respond(s, &m.base, &m.version, answer);
}

int apply__job_stop(struct state *s, const Orlop__EntryJobStop *e, struct err *why) {
    struct service *run = state_service(s, e->app, e->service);
    if (!run || run->removed || run->app->removing || !jobs_run_of(run))
        return err_say(why, -ENOENT, "app %s has no run %s", e->app, e->service);
    return stop_run(s, run, e->reason);
}

/* --- the schedule ---------------------------------------------------------------------------- */

/* Records that N scheduled runs, starting at FIRST_S, were skipped. */
static int record_skipped(struct state *s, struct service *job, uint32_t n, int64_t first_s,
                          const char *reason) {
    struct schedule when;
    char text[2 * ERR_TEXT_MAX], at[ZONE_TEXT_MAX];
    ensure(jobs_schedule(job, &when));
    zone_format(&when.zone, first_s, at);
    if (n == 1)
        snprintf(text, sizeof text, "skipped the run of %s: %s", at, reason);
    else
        snprintf(text, sizeof text, "skipped %s%u runs since %s: %s",
                 n < JOBS_MISSED_MAX ? "" : "at least ", n, at, reason);
    job->job.skipped += n;
    state__emit(s, CHANGE_JOB_SKIPPED, job->app, job, NULL, text);
    return set_status_text(job, text);
}

static int start_or_skip_run(struct state *s, struct service *job, const Orlop__EntryJobDue *e) {
    char name[STATE_NAME_MAX];
    struct err why = {0};
    if (e->what == ORLOP__ENTRY_JOB_DUE__WHAT__LATE)
        return record_skipped(s, job, 1, e->at_unix_s, "its start deadline had passed");
    int r = start_run(s, job, e->at_unix_s, name, &why);
    return r == 0 || r == -ENOMEM ? r : record_skipped(s, job, 1, e->at_unix_s, why.text);
}

int apply__job_due(struct state *s, const Orlop__EntryJobDue *e, struct err *why) {
    struct service *job;
    struct schedule when;
    int r = find_job(s, e->app, e->service, &job, why);
    if (r < 0) return r;
    bool begins = e->what == ORLOP__ENTRY_JOB_DUE__WHAT__BEGIN;
    if (job->job.stopped || job->job.last_s != e->after_unix_s)
        return err_say(why, -ESTALE, "the schedule of job %s has changed meanwhile", job->name);
    if (e->at_unix_s <= (begins ? 0 : e->after_unix_s) || e->at_unix_s > ZONE_LAST_S)
        return err_say(why, -EINVAL, "invalid scheduled time for job %s", job->name);
    job->job.last_s = e->at_unix_s;
    if (begins) {
        state__emit(s, CHANGE_JOB_TOLD, job->app, job, NULL,
                    e->after_unix_s ? "the clock was set back: schedule restarted"
                                    : "schedule started");
        return 0;
    }
    ensure(jobs_schedule(job, &when));
    if (e->missed)
        r = record_skipped(s, job, e->missed, schedule_next(&when, e->after_unix_s),
                           "the next run was due before it could start");
    return r < 0 ? r : start_or_skip_run(s, job, e);
}

void apply__job_set_suspended(struct state *s, struct service *svc, bool stopped) {
    if (!jobs_schedule(svc, NULL) || svc->job.stopped == stopped) return;
    svc->job.stopped = stopped;
    svc->job.last_s = 0; /* runs missed while suspended are not caught up */
    state__emit(s, CHANGE_JOB_TOLD, svc->app, svc, NULL,
                stopped ? "schedule suspended" : "schedule resumed");
}

/* --- revisions ------------------------------------------------------------------------------- */

static const Orlop__Schedule *schedule_in(const struct spec *p, const char *service) {
    const struct spec_service *def = spec_find(p, service);
    return def ? def->def->schedule : NULL;
}

static bool same_schedule(const Orlop__Schedule *a, const Orlop__Schedule *b) {
    return a && str_eq(a->text, b->text) &&
           str_eq(a->zone ? a->zone->name : "", b->zone ? b->zone->name : "");
}

/* Removes the runs of jobs that no longer exist, and of an app that was being removed: reviving
 * those would run them a second time. */
int apply__sync_jobs_to_revision(struct state *s, struct app *a, const struct spec *old) {
    int e = 0;
    map_each_while (old->has_jobs && !e, struct service, svc, &a->services) {
        const Orlop__Schedule *def =
            a->removing ? NULL : schedule_in(a->spec, jobs_service_name(svc));
        if (svc->oneoff) {
            if (!def && !svc->removed && jobs_run_of(svc)) e = apply__drop_oneoff(s, svc);
        } else if (!def) {
            mem_free(svc->job.text);
            svc->job = (struct job){.runs = svc->job.runs};
        } else if (!same_schedule(schedule_in(old, svc->name), def)) {
            svc->job.last_s = 0;
        }
    }
    return e;
}
