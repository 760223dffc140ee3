// SPDX-License-Identifier: Apache-2.0
/* Plans the runs of scheduled jobs. Pure; runs on the event loop.
 * Schedules follow the leader's wall clock: log time is monotonic, so one wrong clock would shift them permanently.
 * If several scheduled times have passed, only the latest runs. A small backward clock step repeats no run; a step
 * above CRON_CORRECTION_S is taken as a correction. */
#ifndef ORLOP_SCHEDULER_FEATURES_JOBS_STATE_CRON_H
#define ORLOP_SCHEDULER_FEATURES_JOBS_STATE_CRON_H

#include "scheduler/plan/plan.h"

enum { CRON_CORRECTION_S = 3 * 3600 };

/* Call once a second; it sets no wake-up time. Returns 0 or -ENOMEM. */
must_use int cron_plan(struct plan *p, const struct app *a, int64_t wall_ms);
/* Like cron_plan(), but handles at most MOST scheduled times. The others stay due. */
must_use int cron_plan_limited(struct plan *p, const struct app *a, int64_t wall_ms, size_t most);

#endif
