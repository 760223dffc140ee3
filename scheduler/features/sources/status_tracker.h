// SPDX-License-Identifier: Apache-2.0
/* Decides which commit status one source has to report next. It compares what is true with what was reported, so a
 * status that is outdated before it could be sent is never sent. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_TRACKER_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_TRACKER_H

#include "commit_release.h"
#include "status_request.h"

enum { STATUS_TRACKED_MAX = 8 };

struct tracked_commit {
    char id[STATUS_COMMIT_MAX];
    enum commit_status wanted, reported;
    bool inherited; /* its run is older than the tracker, so it may have a final status already */
};

/* Starts zeroed. */
struct status_tracker {
    struct tracked_commit commits[STATUS_TRACKED_MAX]; /* oldest first */
    size_t n;
    bool started;
    int64_t seen_run_ms; /* the time of the newest run that it knows */
};

struct status_facts {
    const Orlop__StoredSource *source;
    const char *deploying; /* as in poller_jobs */
    enum commit_release (*release_of)(void *ctx, const Orlop__SourceRun *run);
    void *ctx;
};

void status_tracker_update(struct status_tracker *t, const struct status_facts *facts);
/* False: everything is reported. */
bool status_tracker_next(const struct status_tracker *t, struct status_report *ret);
/* REPORT was delivered, or cannot be. */
void status_tracker_mark_done(struct status_tracker *t, const struct status_report *report);
/* Makes the tracked commits and that of the last run due again. */
void status_tracker_report_again(struct status_tracker *t);

#endif
