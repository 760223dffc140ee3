// SPDX-License-Identifier: Apache-2.0
/* Asks the standby node every few seconds whether it still has the ready copy. Between copies nothing else would notice that
 * its files are gone or changed. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_STANDBY_VERIFY_H
#define ORLOP_SCHEDULER_FEATURES_STANDBY_VERIFY_H

#include "tracker.h"

/* The result is in T->verification. */
void standby_verify_if_due(struct sched *s, const struct standby *b, struct standby_tracker *t);

#endif
