// SPDX-License-Identifier: Apache-2.0
/* Schedules the requests for ACME renewal information (RFC 9773). The schedule is only in the leader's memory: after a
 * change of leader or of the settings, every certificate is checked again. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_RENEWAL_INFO_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_RENEWAL_INFO_H

#include "proto/ipc/acme.h"
#include "scheduler/state/state.h"

struct renewal_info {
    struct map next_check; /* host -> int64_t, monotonic ms */
    uint64_t ver;          /* of the settings */
};

void renewal_info_reset(struct renewal_info *r);
/* A host (borrowed) to check at the monotonic time NOW_MS, or NULL. */
const char *renewal_info_next_due_host(struct renewal_info *r, const struct state *s,
                                       int64_t now_ms);
/* Schedules HOST's next check after RESULT, which is that of a check or of an order. */
void renewal_info_schedule(struct renewal_info *r, const char *host,
                           const struct acme_result *result, int64_t now_ms);
/* A renewal time in the untrusted RESULT's window. 0 if the window is invalid, or already has C's renewal time. */
int64_t renewal_info_pick_renewal_time(const Orlop__EntryCertificate *c,
                                       const struct acme_result *result);

#endif
