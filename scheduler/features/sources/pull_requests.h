// SPDX-License-Identifier: Apache-2.0
/* On the leader: lists the open pull requests of sources, and keeps a preview for each. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_PULL_REQUESTS_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_PULL_REQUESTS_H

#include "scheduler/core/sched.h"

/* Starts zeroed. */
struct pull_requests {
    struct map trackers;  /* by original app */
    uint64_t started_idx; /* of the leadership that they belong to */
};

void pull_requests_tick(struct sched *s, bool may_plan);
void pull_requests_stop(struct sched *s);

/* Lists the pull requests of APP with the next tick. After a failed listing, only ENDS_BACKOFF shortens the pause. */
void pull_requests_trigger(struct sched *s, const char *app, bool ends_backoff);
/* As feature.preview_errors. */
must_use int pull_requests_list_errors(const struct sched *s, const char *app, struct arena *a,
                                       Orlop__PreviewList *to);

#endif
