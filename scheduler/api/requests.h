// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/requests.h - how much may a tenant ask?
 *
 * Role     what its people ask takes the time of the loop, on which everybody waits; a change takes the disk's and the
 *          nodes' as well, so it counts for several, and so does a large one. What each
 *          has really taken of the loop counts, too (core/times.h). An administrator who acts for a tenant is not counted.
 * Thread   [loop].
 * See      shares.h: the decision itself
 */
#ifndef ORLOP_SCHEDULER_API_REQUESTS_H
#define ORLOP_SCHEDULER_API_REQUESTS_H

#include "scheduler/core/times.h"
#include "scope.h"

enum {
    REQUESTS_OF_A_CHANGE = 10,
    REQUESTS_BYTES = 64 << 10 /* count for one more */,
    REQUESTS_TELL_MS = 60000
};

/* -EAGAIN: it has asked more than its share, which an event says, too, once a minute. */
must_use int requests_admit(struct sched *s, const struct scope *q, bool changes, struct err *why);
/* Right before the work: -EAGAIN, its tenant has had its time. Else end W with times_end. */
must_use int requests_begin(struct sched *s, const struct scope *q, struct times_work *w,
                            struct err *why);
uint32_t requests_limit(const Orlop__Tenant *t);              /* a second */
uint32_t requests_asked(struct sched *s, const char *tenant); /* in the last whole second */
void requests_fini(struct sched *s);

#endif
