// SPDX-License-Identifier: Apache-2.0
/* Handlers for the log entries of jobs, and their hooks. Results are as in apply_internal.h. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_STATE_APPLY_JOB_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_STATE_APPLY_JOB_H

#include "scheduler/state/apply/apply_internal.h"

int apply__job_run(struct state *s, const Orlop__JobRunRequest *r, struct buf *answer,
                   struct err *why);
int apply__admits_job_run(const struct state *s, const Orlop__JobRunRequest *r, struct err *why);
int apply__job_due(struct state *s, const Orlop__EntryJobDue *e, struct err *why);
int apply__job_stop(struct state *s, const Orlop__EntryJobStop *e, struct err *why);
/* Suspends or resumes SVC's schedule, if it has one. */
void apply__job_set_suspended(struct state *s, struct service *svc, bool stopped);
/* Call after A's spec has replaced OLD, before its services are updated. */
must_use int apply__sync_jobs_to_revision(struct state *s, struct app *a, const struct spec *old);

#endif
