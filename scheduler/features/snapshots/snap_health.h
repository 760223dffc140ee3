// SPDX-License-Identifier: Apache-2.0
/* Reports failing snapshots, copies and verifications to the problem list, `up`, `why` and metrics. The hooks are
 * those of core/feature.h. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_HEALTH_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_SNAP_HEALTH_H

#include "leader.h"

enum { SNAP_OVERDUE_MS = 3600000 };

int snap_health_problems(const struct problem_sink *to, const struct app *a,
                         const struct app_facts *facts);
/* Adds a note if a target in `copies` cannot work. */
int snap_health_note_bad_copy_target(struct describe *d, const struct service *svc,
                                     Orlop__ServiceStatus *out);
void snap_health_explain(struct why *w, const struct service *svc);

/* Calls ADD with the time of the newest data that each schedule and copy target of A has saved, or 0. TARGET is "" for
 * a schedule. -ENOMEM. */
must_use int snap_health_visit_success_times(const struct app *a,
                                             void (*add)(void *ctx, const struct service *svc,
                                                         const char *target, int64_t unix_ms),
                                             void *ctx);

#endif
