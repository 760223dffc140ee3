// SPDX-License-Identifier: Apache-2.0
/* Jobs (services with a schedule): conditions shared by the planner (state/cron.h) and apply (apply_job.c).
 * A job has no replicas. Each run is a numbered one-off (apply_run.c), so it keeps its original definition, and
 * quotas, depends_on, logs and `why` need no special case. Event loop only; pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOBS_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOBS_H

#include "scheduler/state/apps/job_state.h"

enum {
    JOBS_ACTIVE_MAX = 32,   /* runs of one job that have not ended */
    JOBS_MISSED_MAX = 1000, /* missed runs counted per entry */
    JOBS_LOST_MS = 60000,   /* after this node downtime, a run no longer blocks the next */
};

/* Why the scheduler stops a run. */
enum job_stop {
    JOB_STOP_NONE,
    JOB_STOP_REPLACED,
    JOB_STOP_TIMEOUT,
    JOB_STOP_DEADLINE,
    JOB_STOP_FAILING_OUTDATED,
    JOB_STOP_UNSTARTED_OUTDATED,
    JOB_STOP_RETRIES_EXHAUSTED,
    JOB_STOP_UNKNOWN, /* written by another version */
};

/* CODE as the Raft log stores it. For JOB_STOP_REPLACED, it follows the name of the next run. */
const char *jobs_stop_encode(enum job_stop code);
enum job_stop jobs_stop_code(const struct service *run);

/* The container of RUN; NULL: it is not made yet. */
const struct task *jobs_task_of_run(const struct service *run);
const char *jobs_container_name(const struct service *run);
/* False for a run that was told to stop, whatever its exit code. */
bool jobs_completed(const struct service *run);
/* Whether RUN's node has been down for JOBS_LOST_MS, and the next run could start elsewhere. */
bool jobs_run_is_on_lost_node(const struct service *run, int64_t now_ms);

/* An app's retained runs, grouped by job, newest first. */
struct runs {
    struct service **v; /* the caller frees it */
    size_t n;
};
must_use int jobs_list_app_runs(const struct app *a, struct runs *ret);
/* Returns JOB's runs as a borrowed slice of ALL. */
struct runs jobs_runs_of(const struct runs *all, const char *job);

/* May another run begin beside RUNS, those of one job? -EBUSY. */
must_use int jobs_check_overlap(const Orlop__Schedule *def, const struct runs *runs, int64_t now_ms,
                                struct err *why);
/* Whether SVC is a run that replaces one which has not ended yet. WHY may be NULL. */
bool jobs_run_waits_for_previous(const struct service *svc, struct err *why);

#endif
