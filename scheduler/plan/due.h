// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/due.h - what is due of an app's jobs, as log entries; pure.
 *
 * Role     schedules go by the leader's wall clock, not by the time in entries, which never goes back: a clock that was
 *          wrong once would shift them for ever. Of several moments that have passed the last one alone gets a run. A clock
 *          that is put back a little repeats none; put back by more than DUE_CORRECTION_S it was wrong, and is believed now.
 * Thread   [loop].
 * See      tests/unit/scheduler/scenarios/job_*.txt
 */
#ifndef ORLOP_SCHEDULER_PLAN_DUE_H
#define ORLOP_SCHEDULER_PLAN_DUE_H

#include "plan.h"

enum { DUE_CORRECTION_S = 3 * 3600 };

/* To be asked once a second: it sets no wake. 0 or -ENOMEM. */
must_use int due_plan(struct plan *p, const struct app *a, int64_t wall_ms);
/* The same for MOST moments; the others stay due. */
must_use int due_plan_some(struct plan *p, const struct app *a, int64_t wall_ms, size_t most);

#endif
