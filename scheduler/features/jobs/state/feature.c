// SPDX-License-Identifier: Apache-2.0
/* Registers jobs with the state machine. */
#include "apply_job.h"
#include "jobs.h"
#include "scheduler/state/state_feature.h"

static int apply_jobs_entry(struct state *s, const Orlop__Entry *e, struct buf *response,
                            struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_JOB_RUN)
        return apply__job_run(s, e->job_run, response, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_JOB_DUE) return apply__job_due(s, e->job_due, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_JOB_STOP) return apply__job_stop(s, e->job_stop, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_jobs_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                            struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_JOB_RUN) return apply__admits_job_run(s, request, why);
    return 0;
}

static void job_entry_owner(const Orlop__Entry *e, const char **, const char **app) {
    if (e->what_case == ORLOP__ENTRY__WHAT_JOB_RUN) *app = e->job_run->app;
}

/* Runs that were due since the backup have probably happened. */
static int restart_schedules(struct state *s, struct replaced_state *) {
    list_each (it, &s->services_changed) list_entry(it, struct service, changed)->job.last_s = 0;
    return 0;
}

const struct state_feature jobs_state = {
    .apply = apply_jobs_entry,
    .admit = admit_jobs_write,
    .entry_owner = job_entry_owner,
    .backup_restored = restart_schedules,
    .revision_installed = apply__sync_jobs_to_revision,
    .service_stopped = apply__job_set_suspended,
    .oneoff_waits = jobs_run_waits_for_previous,
};
