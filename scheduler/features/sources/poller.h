// SPDX-License-Identifier: Apache-2.0
/* On the leader: decides when each source is polled and deployed, and remembers the results of polls. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_POLLER_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_POLLER_H

#include "scheduler/core/sched.h"

/* Starts zeroed. */
struct poller {
    struct map watches;   /* by app */
    uint64_t started_idx; /* of the leadership that they belong to */
    uint64_t synced_idx;  /* the log index that WATCHES reflects; 0: none */
    bool may_deploy;
    struct timer soon;
};

void poller_tick(struct sched *s, bool may_plan);
void poller_stop(struct sched *s);

/* Polls the source of APP as soon as possible. */
void poller_trigger(struct sched *s, const char *app);
/* The same, and responds to STREAM when that poll and its deployment have ended. */
void poller_add_sync_client(struct sched *s, const Orlop__SourceSyncRequest *r,
                            struct bus_stream *stream);

/* The commit at which M's ref was last seen, or "". Borrowed. */
const char *poller_commit_of_ref(const struct sched *s, const Orlop__StoredSource *m);

/* A source's state as far as its polls and deployments decide it. The texts are borrowed. */
struct poller_jobs {
    const char *state; /* as in SourceInfo; NULL: the release of the last run decides */
    const char *detail;
    const char *deploying; /* the commit that is being deployed, or waits for a retry; NULL: none */
};
struct poller_jobs poller_jobs_of(const struct sched *s, const Orlop__StoredSource *m);

/* As source_job_progress(); NULL also if M is not deploying. */
Orlop__SourceRun *poller_running_deployment(const struct sched *s, const Orlop__StoredSource *m,
                                            struct arena *a);

struct source_info_storage {
    Orlop__SourceRun last;
    char detail[ERR_TEXT_MAX];
};
/* OUT borrows from the state, the poller and STORAGE. */
void poller_describe(struct sched *s, const Orlop__StoredSource *m,
                     struct source_info_storage *storage, Orlop__SourceInfo *out);

#endif
