// SPDX-License-Identifier: Apache-2.0
/* What has become of the release that a source wrote for a commit. No I/O; loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_COMMIT_RELEASE_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_COMMIT_RELEASE_H

#include "scheduler/core/sched.h"

enum commit_release {
    COMMIT_ROLLING_OUT, /* it is a candidate, or its containers are starting */
    COMMIT_SERVES,      /* it is accepted, and all its services are ready */
    COMMIT_OLD_IMAGE,   /* the same, but an image is of another commit */
    COMMIT_DEGRADED,    /* it is accepted, and a service that has worked is not ready */
    COMMIT_FAILED,
    COMMIT_CHANGED, /* the app is no longer as the commit defines it */
};

/* RUN of APP's source must not be rejected. DETAIL gets the reason for any result but COMMIT_SERVES. */
enum commit_release commit_release_of(struct sched *s, const char *app, const Orlop__SourceRun *run,
                                      char detail[static ERR_TEXT_MAX]);

#endif
