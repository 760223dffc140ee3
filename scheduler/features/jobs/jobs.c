// SPDX-License-Identifier: Apache-2.0
#include "jobs.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/task_report.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/rules.h"
#include "state/jobs.h"

/* Also formats the time in the job's time zone. Returns 0 and "" if the schedule is stopped or has not started. */
static int64_t next_run_time(const struct service *job, char ret[static ZONE_TEXT_MAX]) {
    struct schedule when;
    *ret = '\0';
    if (!job->job.last_s || !jobs_schedule(job, &when)) return 0;
    int64_t at_s = schedule_next(&when, job->job.last_s);
    if (at_s == INT64_MAX) return 0;
    zone_format(&when.zone, at_s, ret);
    return at_s;
}

int describe_schedule(struct describe *d, const struct service *svc, Orlop__ServiceStatus *out) {
    char at[ZONE_TEXT_MAX], text[2 * ZONE_TEXT_MAX];
    if (!jobs_schedule(svc, NULL)) return 0;
    if (next_run_time(svc, at))
        snprintf(text, sizeof text, "next run at %s", at);
    else
        snprintf(text, sizeof text, "its schedule %s",
                 svc->job.stopped ? "is stopped" : "is starting");
    out->settled &= svc->job.stopped || svc->job.last_s;
    out->schedule = arena_strdup(&d->arena, text);
    return out->schedule ? 0 : -ENOMEM;
}

static const char *state_of(const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    if (!t) return "waiting";
    if (jobs_completed(run)) return "completed";
    if (rule_final(t)) return run->n_resting ? "stopped" : "failed";
    if (t->node && !t->node->up) return "unknown";
    return run->n_resting ? "stopping" : rule_started(t) ? "running" : "waiting";
}

static char *detail_of(struct describe *d, const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    struct err why = {0};
    if (t && run->n_resting && (run->job.text || rule_final(t)))
        return arena_strdup(&d->arena, run->job.text          ? run->job.text
                                       : t->more->orders.kill ? "by `orlop kill`"
                                                              : "by `orlop stop`");
    if (t) describe_trouble(d, t, &why);
    return arena_strdup(&d->arena, task_report_strip_failed_prefix(why.text));
}

Orlop__JobRun *describe_run(struct describe *d, const struct service *run) {
    const Orlop__OneOff *of = jobs_run_of(run);
    const struct service *job = map_get(&run->app->services, of->service);
    const struct task *t = jobs_task_of_run(run);
    struct schedule when = {0};
    char at[ZONE_TEXT_MAX];
    Orlop__JobRun *m = pb_new(&d->arena, job_run);
    if (!m) return NULL;
    if (job) (void) jobs_schedule(job, &when); /* UTC if the service no longer has a schedule */
    m->name = jobs_container_name(run);
    m->number = of->run;
    m->for_unix_ms = of->for_unix_s * 1000;
    m->due = arena_strdup(&d->arena,
                          of->for_unix_s ? zone_format(&when.zone, of->for_unix_s, at) : "by hand");
    m->state = state_of(run);
    m->detail = detail_of(d, run);
    if (t && t->node) m->node = t->node->name;
    if (t) m->started_unix_ms = t->status.started_unix_ms;
    if (t && rule_final(t)) m->ended_unix_ms = t->status.ended_unix_ms;
    return m->due && m->detail ? m : NULL;
}

static Orlop__JobInfo *describe_job_runs(struct describe *d, const struct service *job,
                                         const struct runs *all) {
    const Orlop__Schedule *def = jobs_schedule(job, NULL);
    const struct runs runs = jobs_runs_of(all, job->name);
    char at[ZONE_TEXT_MAX];
    Orlop__JobInfo *m = pb_new(&d->arena, job_info);
    if (!m) return NULL;
    m->app = tenant_bare(job->app->name);
    m->service = job->name;
    m->schedule = def->text;
    m->timezone = def->zone ? def->zone->name : "UTC";
    m->stopped = job->job.stopped;
    m->next_unix_ms = next_run_time(job, at) * 1000;
    m->next = arena_strdup(&d->arena, at);
    m->skipped = job->job.skipped;
    if (job->job.text) m->skipped_why = job->job.text;
    m->runs = arena_alloc(&d->arena, (runs.n + 1) * sizeof *m->runs);
    for (size_t i = 0; m->runs && i < runs.n; i++) {
        if (!(m->runs[m->n_runs++] = describe_run(d, runs.v[i]))) return NULL;
        m->active += !rule_oneoff_over(runs.v[i]);
    }
    return m->next && m->runs ? m : NULL;
}

Orlop__JobInfo *describe_job(struct describe *d, const struct service *job) {
    struct runs all;
    if (jobs_list_app_runs(job->app, &all) < 0) return NULL;
    Orlop__JobInfo *m = describe_job_runs(d, job, &all);
    mem_free(all.v);
    return m;
}

static bool add_jobs(struct describe *d, const struct app *a, const char *only,
                     Orlop__JobListAnswer *to) {
    struct runs all = {0};
    bool ok = jobs_list_app_runs(a, &all) == 0;
    for (size_t i = 0; ok && i < a->spec->app->n_services; i++) {
        const struct service *job = map_get(&a->services, a->spec->app->services[i]->name);
        if (!job || !jobs_schedule(job, NULL) || (*only && !str_eq(only, job->name))) continue;
        ok = (to->jobs[to->n_jobs++] = describe_job_runs(d, job, &all)) != NULL;
    }
    mem_free(all.v);
    return ok;
}

void api__job_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__JobListRequest *r = (const void *) req;
    Orlop__JobListAnswer m = ORLOP__JOB_LIST_ANSWER__INIT;
    struct describe d;
    size_t most = 1;
    map_each (const struct app, a, &s->state.apps)
        if (a->spec->has_jobs) most += a->spec->app->n_services;
    describe_init(&d, s);
    bool ok = (m.jobs = arena_alloc(&d.arena, most * sizeof *m.jobs)) != NULL;
    map_each_while (ok, const struct app, a, &s->state.apps)
        if (a->spec->has_jobs && names_app(r->app, a->name)) ok = add_jobs(&d, a, r->service, &m);
    if (!ok)
        bus_fail(stream, -ENOMEM, "out of memory");
    else if (*r->service && !m.n_jobs)
        bus_fail(stream, -ENOENT, "app %.64s has no service %.64s with a schedule",
                 tenant_bare(r->app), r->service);
    else
        bus_respond_pb(stream, &m.base);
    arena_fini(&d.arena);
}
