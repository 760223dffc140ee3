// SPDX-License-Identifier: Apache-2.0
/* Test restores: clones a snapshot or a backup without egress, ports or routes, waits for the health checks, records
 * the result and removes the clone. A new leader removes what its predecessor has left. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_VERIFY_VERIFY_H
#define ORLOP_SCHEDULER_FEATURES_VERIFY_VERIFY_H

#include "scheduler/core/sched.h"

enum { VERIFY_TIMEOUT_S = 600 };

struct verifier {
    struct sched *sched;
    struct map verifications; /* by app */
    int64_t not_before_ms;    /* of the next scheduled one; monotonic */
};

struct verify_order {
    const char *app;
    const char *snapshot;      /* NULL: the newest backup */
    uint32_t timeout_s;        /* from the start of the containers; 0: VERIFY_TIMEOUT_S */
    struct bus_stream *stream; /* gets a SnapVerifyAnswer, and may cancel; NULL if scheduled */
};

/* Copies O. On failure, the caller responds on the stream. */
must_use int verify_begin(struct verifier *x, const struct verify_order *o, struct err *why);
/* APP's newest snapshot with SERVICE (NULL: any), or NULL. */
const Orlop__Snap *verify_newest_snapshot(const struct state *s, const char *app,
                                          const char *service);
void verify_tick(struct verifier *x, bool may_plan); /* once a second */
void verify_fini(struct verifier *x);

#endif
