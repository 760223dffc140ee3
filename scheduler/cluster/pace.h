// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/pace.h - how many certificates are asked for at a time?
 *
 * Role     each takes a signature, on the loop on which everybody waits, and an entry of the log. After `ca rotate` all
 *          nodes want one, and whoever has a certificate may ask again and again. A member, and a tenant with all its
 *          people, has a share that leaves room to the others. Who is refused goes on with the certificate that it has.
 * Thread   [loop]. Pure.
 * Limits   PACE_ALL a second, PACE_ONE of one; what was not asked for in 10 s may come at once.
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_PACE_H
#define ORLOP_SCHEDULER_CLUSTER_PACE_H

#include "runtime/base/map.h"
#include "scheduler/state/shares.h"

enum { PACE_ALL = 50, PACE_ONE = 2, PACE_ROWS_MAX = 4096 };

struct pace {
    struct shares_requests all;
    struct map rows; /* who -> struct shares_requests, as long as it counts */
    int64_t look_ns; /* no sooner are rows looked for that count no longer */
};

/* WHO gets one now; false: later. */
bool pace_admits(struct pace *p, const char *who, int64_t now_ns);
void pace_fini(struct pace *p);

#endif
