// SPDX-License-Identifier: Apache-2.0
#include "jobs.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"

/* These strings are part of the format of Raft logs and snapshots: do not reword them. */
static const char *const stored_stops[JOB_STOP_UNKNOWN] = {
    [JOB_STOP_REPLACED] = " takes its place",
    [JOB_STOP_TIMEOUT] = "it took longer than its timeout",
    [JOB_STOP_DEADLINE] = "it could not begin before its deadline",
    [JOB_STOP_FAILING_OUTDATED] = "it was failing, and the job has been updated",
    [JOB_STOP_UNSTARTED_OUTDATED] = "it could not start, and the job has been updated",
    [JOB_STOP_RETRIES_EXHAUSTED] = "it kept failing until the next run was due",
};

const char *jobs_stop_encode(enum job_stop code) {
    ensure(code > JOB_STOP_NONE && code < JOB_STOP_UNKNOWN);
    return stored_stops[code];
}

enum job_stop jobs_stop_code(const struct service *run) {
    if (!run->job.text) return JOB_STOP_NONE;
    for (enum job_stop code = JOB_STOP_REPLACED; code < JOB_STOP_UNKNOWN; code++)
        if (str_ends(run->job.text, stored_stops[code])) return code;
    return JOB_STOP_UNKNOWN;
}

const struct task *jobs_task_of_run(const struct service *run) {
    return rule_newest(run->app->state, run, 1);
}

const char *jobs_container_name(const struct service *run) {
    return spec_find(run->oneoff, run->name)->def->container_name;
}

bool jobs_completed(const struct service *run) {
    const struct task *t = jobs_task_of_run(run);
    return t && t->status.state == ORLOP__TASK_STATE__COMPLETE && !run->n_resting;
}

bool jobs_run_is_on_lost_node(const struct service *run, int64_t now_ms) {
    const struct task *t = jobs_task_of_run(run);
    return t && !rule_final(t) && t->node && !t->node->up && !t->node->returning_idx &&
           now_ms - t->node->down_ms >= JOBS_LOST_MS && map_len(&run->app->state->nodes) > 1 &&
           !locality_is_pinned(t, NULL) &&
           (t->node->leased || t->def->def->on_partition != ORLOP__SERVICE__ON_PARTITION__STOP);
}

/* --- the runs of an app ---------------------------------------------------------------------- */

static int by_job(const void *a, const void *b) {
    const struct service *x = *(struct service *const *) a, *y = *(struct service *const *) b;
    int order = strcmp(jobs_service_name(x), jobs_service_name(y));
    return order ? order : (x->id < y->id) - (x->id > y->id);
}

int jobs_list_app_runs(const struct app *a, struct runs *ret) {
    struct runs all = {mem_array(map_len(&a->services) + 1, sizeof *all.v), 0};
    if (!all.v) return -ENOMEM;
    map_each (struct service, svc, &a->services)
        if (!svc->removed && jobs_run_of(svc)) all.v[all.n++] = svc;
    qsort(all.v, all.n, sizeof *all.v, by_job);
    *ret = all;
    return 0;
}

struct runs jobs_runs_of(const struct runs *all, const char *job) {
    size_t first = 0, n = 0;
    for (size_t end = all->n; first < end;) {
        size_t middle = first + (end - first) / 2;
        if (strcmp(jobs_service_name(all->v[middle]), job) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    while (first + n < all->n && str_eq(jobs_service_name(all->v[first + n]), job)) n++;
    return (struct runs){all->v + first, n};
}

/* --- overlapping runs ------------------------------------------------------------------------- */

static bool blocks_next_run(const struct service *run, int64_t now_ms) {
    return !rule_oneoff_over(run) && !jobs_run_is_on_lost_node(run, now_ms);
}

int jobs_check_overlap(const Orlop__Schedule *def, const struct runs *runs, int64_t now_ms,
                       struct err *why) {
    size_t active = 0;
    for (size_t i = 0; i < runs->n; i++) {
        if (def->overlap == ORLOP__SCHEDULE__OVERLAP__FORBID && blocks_next_run(runs->v[i], now_ms))
            return err_say(why, -EBUSY,
                           "%s is still running, and `overlap` forbids concurrent runs",
                           jobs_container_name(runs->v[i]));
        active += !rule_oneoff_over(runs->v[i]);
    }
    if (active < JOBS_ACTIVE_MAX) return 0;
    return err_say(why, -EBUSY, "%zu runs are still active, which is the limit for a job", active);
}

bool jobs_run_waits_for_previous(const struct service *svc, struct err *why) {
    const Orlop__OneOff *of = jobs_run_of(svc);
    const struct task *t = of ? jobs_task_of_run(svc) : NULL;
    const struct service *job =
        of && !(t && (t->node || rule_final(t))) ? map_get(&svc->app->services, of->service) : NULL;
    const Orlop__Schedule *def = job ? jobs_schedule(job, NULL) : NULL;
    if (!def || def->overlap != ORLOP__SCHEDULE__OVERLAP__REPLACE) return false;
    map_each (const struct service, o, &svc->app->services) {
        if (o->id >= svc->id || !o->oneoff || !str_eq(jobs_service_name(o), of->service) ||
            !blocks_next_run(o, svc->app->state->now_ms))
            continue;
        err_say(why, -EAGAIN, "waits for the previous run %s to stop", jobs_container_name(o));
        return true;
    }
    return false;
}
