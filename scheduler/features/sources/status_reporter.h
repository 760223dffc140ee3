// SPDX-License-Identifier: Apache-2.0
/* On the leader: sends the commit statuses of sources through `orlop-fetch webhook`. It only reads the state and the
 * poller, so its failures affect no deployment. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_REPORTER_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_REPORTER_H

#include "scheduler/core/sched.h"

/* Starts zeroed. */
struct status_reporter {
    struct map channels; /* by app */
    size_t n_sending;
};

void status_reporter_tick(struct status_reporter *r, struct sched *s);
void status_reporter_stop(struct status_reporter *r);
/* Why the last report of APP's source has failed, or "". Borrowed. */
const char *status_reporter_error(const struct status_reporter *r, const char *app);

#endif
