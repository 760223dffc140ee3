// SPDX-License-Identifier: Apache-2.0
/* The leader's in-memory state of standbys. A new leader starts without any. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_TRACKER_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_TRACKER_H

#include "scheduler/fanout/operation.h"
#include "scheduler/features/descriptors.h"
#include "state/failover.h"

enum { STANDBY_RETRY_MS = 900, STANDBY_BACKOFF_MS = 30000, STANDBY_TIMEOUT_HOURS = 6 };

/* The last reading of the standby node's clock. */
struct standby_clock {
    char boot_id[64]; /* "": there is none yet */
    int64_t boottime_ms;
    int64_t requested_ms; /* by this machine's CLOCK_BOOTTIME */
};

/* The last check that the ready copy is intact (verify.h). */
struct standby_verification {
    struct node_call *call;
    int64_t started_ms, due_ms;
    uint64_t swap; /* this and the next identify the copy */
    int64_t copy_unix_ms;
    struct err defect; /* -ENODATA: its files are gone; -EUCLEAN: they have changed */
};

static inline bool standby_verification_is_current(const struct standby_verification *v,
                                                   const struct standby *b) {
    return v->swap == b->row->ready->swap && v->copy_unix_ms == b->row->ready->unix_ms;
}

/* Of one standby record. Times are monotonic. */
struct standby_tracker {
    struct operation *op;              /* the running copy or clock request, or NULL */
    int64_t attempt_ms, not_before_ms; /* when the last copy began; no operation until then */
    struct err failure;                /* of the last copy */
    unsigned failures; /* copies that froze the service in vain since the last success */
    uint32_t pause_us;
    struct standby_clock clock;
    struct standby_verification verification;
    uint64_t images_hash; /* of the definitions to which the next applies */
    struct err images;
    int64_t fit_ms;                    /* when the standby node was last usable */
    int64_t fence_ms, fence_shrank_ms; /* at the last tick; when it last became shorter, or 0 */
    uint64_t leadership;
    bool in_use;
    char app[TENANT_FULL_MAX], service[STATE_NAME_MAX], node[STATE_NAME_MAX];
};

struct standby_leader {
    struct map trackers; /* by snaps_standby_key() */
    struct map salvages; /* salvage.c */
};

static inline struct standby_leader *standby_leader(const struct sched *s) {
    return feature_data(s, &standby_feature);
}

/* NULL: B has none yet. */
struct standby_tracker *standby_tracker_find(const struct sched *s, const struct standby *b);
/* Finds or creates the tracker of B, which has a record, and marks it as in use. NULL: its predecessor is ending. */
struct standby_tracker *standby_tracker_find_or_create(struct sched *s, const struct standby *b);
/* Frees the trackers that were not used since the last call. */
void standby_trackers_prune(struct sched *s);
/* Cancels the operation of T (may be NULL). False: its last entry is still pending. */
bool standby_tracker_cancel_copy(struct standby_tracker *t);
/* Whether the standby node has lost the files of B's ready copy. */
bool standby_tracker_has_lost_copy(const struct standby_tracker *t, const struct standby *b);
/* Call on each tick, so that the lost interval covers tasks that end during the silence. */
void standby_tracker_record_fence_timeout(struct standby_tracker *t, const struct standby *b);
struct standby_facts standby_facts_of(const struct sched *s, const struct standby *b);

#endif
