// SPDX-License-Identifier: Apache-2.0
/* Jobs (services with a schedule): conditions shared by the planner (state/cron.h) and apply (apply_job.c).
 * A job has no replicas. Each run is a numbered one-off (apply_run.c), so it keeps its original definition, and
 * quotas, depends_on, logs and `why` need no special case. Event loop only; pure except for jobs_get(). */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOBS_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_STATE_JOBS_H

#include "proto/model/schedule.h"
#include "scheduler/state/state.h"

enum {
    JOBS_ACTIVE_MAX = 32,   /* runs of one job that have not ended */
    JOBS_MISSED_MAX = 1000, /* missed runs counted per entry */
    JOBS_LOST_MS = 60000,   /* after this node downtime, a run no longer blocks the next */
};

/* NULL if SVC has no schedule or is being removed. RET (may be NULL) gets it parsed, valid until the next apply. */
const Orlop__Schedule *jobs_schedule(const struct service *svc, struct schedule *ret);
/* NULL unless SVC is a job run. */
const Orlop__OneOff *jobs_run_of(const struct service *svc);
/* The service name shown to users: for a run, that of its job. */
const char *jobs_service_name(const struct service *svc);
/* The container of RUN; NULL: it is not made yet. */
const struct task *jobs_task(const struct service *run);
const char *jobs_container_name(const struct service *run);
/* False for a run that was told to stop, whatever its exit code. */
bool jobs_completed(const struct service *run);
/* Whether RUN's node has been down for JOBS_LOST_MS, and the next run could start elsewhere. */
bool jobs_is_lost(const struct service *run, int64_t now_ms);

/* An app's retained runs, grouped by job, newest first. */
struct runs {
    struct service **v; /* the caller frees it */
    size_t n;
};
must_use int jobs_runs(const struct app *a, struct runs *ret);
/* Returns JOB's runs as a borrowed slice of ALL. */
struct runs jobs_runs_of(const struct runs *all, const char *job);

/* May another run begin beside RUNS, those of one job? -EBUSY. */
must_use int jobs_may_run(const Orlop__Schedule *def, const struct runs *runs, int64_t now_ms,
                          struct err *why);
/* Whether SVC is a run that replaces one which has not ended yet. WHY may be NULL. */
bool jobs_waits(const struct service *svc, struct err *why);

must_use int jobs_put(struct arena *a, const struct service *svc, Orlop__SnapshotService *out);
must_use int jobs_get(struct service *svc, const Orlop__SnapshotJob *m, struct err *err);

#endif
