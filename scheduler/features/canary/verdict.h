// SPDX-License-Identifier: Apache-2.0
/* Decides a canary release from its request counts. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_CANARY_VERDICT_H
#define ORLOP_SCHEDULER_FEATURES_CANARY_VERDICT_H

#include <stdbool.h>

#include "traffic.pb-c.h"

enum verdict { VERDICT_WAIT, VERDICT_PROMOTE, VERDICT_REVERT };
enum { VERDICT_REASON_MAX = 200 };

/* FINISHED: the time is over, and C is complete. REASON describes C in any case. */
enum verdict verdict_decide(const Orlop__CanaryCounts *c, bool finished,
                            char reason[static VERDICT_REASON_MAX]);

#endif
