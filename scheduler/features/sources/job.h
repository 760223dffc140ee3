// SPDX-License-Identifier: Apache-2.0
/* Runs one worker process for a source, and serves its requests. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_JOB_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_JOB_H

#include "scheduler/core/sched.h"

struct source_job;

struct source_job_options {
    const Orlop__StoredSource *source;
    const char *full_ref;              /* NULL: a poll */
    const char *head;                  /* what the poll has found */
    const char *approved;              /* the commit that may take any access; "": none */
    const Orlop__Promotion *promotion; /* NULL: none. FULL_REF and HEAD are its commit */
    bool dry_run;                      /* it may run beside the source's other job */
    bool is_recheck;                   /* deploy nothing while an image is of another commit */
    /* Called once, unless the job is cancelled. RESULT is borrowed, and the job is freed. */
    void (*done)(void *ctx, Orlop__SourceResult *result);
    void *ctx;
};

must_use int source_job_start(struct sched *s, const struct source_job_options *o,
                              struct source_job **ret, struct err *err);
/* The deployment so far, as a run in A with the result "running". Its commit may be absent. NULL: A is exhausted. */
Orlop__SourceRun *source_job_progress(const struct source_job *j, struct arena *a);
/* Kills the worker and frees J, which may be NULL. */
void source_job_cancel(struct source_job *j);

#endif
