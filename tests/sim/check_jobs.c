// SPDX-License-Identifier: Apache-2.0
/* Jobs and priorities. Moments are counted here by division, not by the product's schedules. */
#include <errno.h>

#include "scheduler/features/jobs/state/jobs.h" /* before check.h */

#include "check.h"
#include "proto/base/clock.h"
#include "scheduler/state/placement/preemption.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"

/* 0: SVC is no job. Any other schedule is "* * * * *". */
static int64_t period_s(const struct service *svc) {
    struct schedule when;
    if (!jobs_schedule(svc, &when)) return 0;
    return when.every_s ? when.every_s : 60;
}

void check_job_runs(const struct service *run) {
    const Orlop__OneOff *of = jobs_run_of(run);
    const struct service *job = map_get(&run->app->services, of->service);
    struct check_service *s = check_service(job->id);
    int64_t period = period_s(job);
    if (!period || of->for_unix_s <= s->ran_for_s || of->for_unix_s % period ||
        of->for_unix_s * 1000 > clock_unix_ms())
        sim_violated("I33", "%s gets a run for %lld, after one for %lld", job->name,
                     (long long) of->for_unix_s, (long long) s->ran_for_s);
    s->ran_for_s = of->for_unix_s;
    s->runs++;
}

void check_run_has_task(const struct task *t) {
    struct check_service *s = check_service(t->service->id);
    if (jobs_run_of(t->service) && s->runs++)
        sim_violated("I33", "%s gets a second container", jobs_container_name(t->service));
}

/* Each moment since the last entry has got a run, or is said to have none. */
static void moments_add_up(const struct service *job) {
    struct check_service *s = check_service(job->id);
    int64_t period = period_s(job), last_s = period ? job->job.last_s : 0;
    uint64_t told = s->runs + job->job.skipped;
    if (last_s && s->last_s && last_s / period - s->last_s / period != (int64_t) (told - s->told))
        sim_violated("I33", "%s goes from %lld to %lld, and tells of %llu moments", job->name,
                     (long long) s->last_s, (long long) last_s,
                     (unsigned long long) (told - s->told));
    s->last_s = last_s;
    s->told = told;
}

void check_moments(void) {
    list_each_entry (const struct service, svc, &check_truth.services_changed, changed)
        if (!svc->oneoff) moments_add_up(svc);
}

void check_job_due(const Orlop__EntryJobDue *e) {
    if (e->missed && check.on_time)
        sim_violated("I33", "%s has missed a moment, though a leader was there in time",
                     e->service);
}

static uint32_t priority_of(const struct task *t) {
    return preemption_priority_and_affinity(t->service)->priority;
}

/* One of a higher priority than T waits for a node; NULL: none does. */
static const struct task *waits_above(const struct task *t) {
    map_each (const struct task, o, &check_truth.tasks)
        if (!o->node && rule_lives(o) && priority_of(o) > priority_of(t)) return o;
    return NULL;
}

void check_preempted(const struct task *t) {
    if (!waits_above(t)) sim_violated("I34", "task %s has to leave, for nobody", t->id);
}

/* All that reserve anything reserve the same. */
static int room_is_given(const struct task *t, struct err *why) {
    const struct task *o = t->holds && t->def->def->resources ? waits_above(t) : NULL;
    if (preemption_claim(t)) return err_say(why, -EAGAIN, "I34: room is kept for %s", t->id);
    if (!o || !rule_settled(t) || t->service->update.phase) return 0;
    return err_say(why, -EAGAIN, "I34: %s has the room that %s waits for", t->id, o->id);
}

int check_jobs_rest(struct err *why) {
    int64_t now_s = clock_unix_ms() / 1000;
    void *t;
    list_each_entry (const struct service, svc, &check_truth.services_changed, changed) {
        int64_t period = period_s(svc);
        if (period && !svc->job.stopped && svc->job.last_s / period != now_s / period)
            return err_say(why, -EAGAIN, "I33: a moment of %s is due", svc->name);
    }
    for (size_t i = 0; map_next(&check_truth.tasks, &i, NULL, &t);)
        if (room_is_given(t, why) < 0) return -EAGAIN;
    return 0;
}
