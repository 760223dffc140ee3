// SPDX-License-Identifier: Apache-2.0
/* Decides a canary release from its request counts. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_CANARY_VERDICT_H
#define ORLOP_SCHEDULER_FEATURES_CANARY_VERDICT_H

#include "traffic.pb-c.h"

enum verdict { VERDICT_WAIT, VERDICT_PROMOTE, VERDICT_REVERT };
enum { VERDICT_REASON_MAX = 200 };

/* FINISHED: the time is over, and C is complete. REASON describes C in any case. */
enum verdict verdict_decide(const Orlop__CanaryCounts *c, bool finished,
                            char reason[static VERDICT_REASON_MAX]);
/* The same for a canary that has replaced all old replicas, so that only fixed limits apply. */
enum verdict verdict_decide_without_baseline(const Orlop__CanaryCounts *c, bool finished,
                                             char reason[static VERDICT_REASON_MAX]);
/* Whether the route had traffic, and the canary got far less than its PERCENT of it. If so, sets REASON. */
bool verdict_got_too_few_requests(const Orlop__CanaryCounts *c, uint32_t percent,
                                  char reason[static VERDICT_REASON_MAX]);

#endif
