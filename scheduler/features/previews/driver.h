// SPDX-License-Identifier: Apache-2.0
/* Copies, expires and removes previews. Each step is derived from the replicated state, so a new leader continues where the
 * old one stopped. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_PREVIEWS_DRIVER_H
#define ORLOP_SCHEDULER_FEATURES_PREVIEWS_DRIVER_H

#include "scheduler/core/sched.h"

struct preview_driver {
    struct sched *sched;
    struct sched_waiter waiter;
    bool may_plan;   /* as in feature.tick: requests to nodes would fail before */
    struct map jobs; /* by app, for each preview that has work to do */
};

void preview_driver_start(struct preview_driver *d, struct sched *s);
/* Starts a job for each preview that needs one. */
void preview_driver_tick(struct preview_driver *d, bool may_plan);
void preview_driver_fini(struct preview_driver *d);

/* Why the copy or removal of APP has failed so far, or "". */
const char *preview_driver_error(const struct preview_driver *d, const char *app);
/* Repeats a failed copy of APP without the usual delay. */
void preview_driver_retry(struct preview_driver *d, const char *app);

#endif
