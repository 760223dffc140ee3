// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/jobs.h - services with a schedule, and their runs.
 *
 * Role     such a service has no replicas. Each run is a one-off of its app (apply_run.c) that knows its job and number:
 *          so quotas, gates, logs and `why` know it as they know any other, and it keeps the definition that it began
 *          with. Here are the conditions that planner (plan/due.h) and apply (apply_job.c) share.
 * Thread   [loop]. Pure but for jobs_get.
 */
#ifndef ORLOP_SCHEDULER_STATE_JOBS_H
#define ORLOP_SCHEDULER_STATE_JOBS_H

#include "proto/schedule.h"
#include "state.h"

enum {
    JOBS_ACTIVE_MAX = 32,   /* runs of one job that have not ended */
    JOBS_MISSED_MAX = 1000, /* counted at a time */
    JOBS_LOST_MS = 60000,   /* a run whose node is down for so long keeps no other from starting */
};

/* NULL: SVC has none, or is being removed. RET (may be NULL): its moments; good until the next apply. */
const Orlop__Schedule *jobs_schedule(const struct service *svc, struct schedule *ret);
/* NULL: SVC is no run of a job. */
const Orlop__OneOff *jobs_run_of(const struct service *svc);
/* The service that people know it by: of a run its job. */
const char *jobs_service_name(const struct service *svc);
/* The container of RUN; NULL: it is not made yet. */
const struct task *jobs_task(const struct service *run);
const char *jobs_container_name(const struct service *run);
/* One that was told to end has not, whatever its exit code. */
bool jobs_completed(const struct service *run);
/* RUN is on a node that has been down for long, and others could have the next. */
bool jobs_is_lost(const struct service *run, int64_t now_ms);

/* Those of A that are kept: job by job, the newest first. */
struct runs {
    struct service **v; /* the caller frees it */
    size_t n;
};
must_use int jobs_runs(const struct app *a, struct runs *ret);
/* The part of ALL that is of JOB; borrowed. */
struct runs jobs_runs_of(const struct runs *all, const char *job);

/* May another run begin beside RUNS, those of one job? -EBUSY. */
must_use int jobs_may_run(const Orlop__Schedule *def, const struct runs *runs, int64_t now_ms,
                          struct err *why);
/* SVC is a run that takes the place of one which has not ended yet. WHY may be NULL. */
bool jobs_waits(const struct service *svc, struct err *why);

must_use int jobs_put(struct arena *a, const struct service *svc, Orlop__SnapshotService *out);
must_use int jobs_get(struct service *svc, const Orlop__SnapshotJob *m, struct err *err);

#endif
