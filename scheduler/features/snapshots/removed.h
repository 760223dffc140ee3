// SPDX-License-Identifier: Apache-2.0
/* Saves the data of removed containers (state/data/data_unsaved.h) as snapshots, one at a time for each app. A failure is
 * retried without limit, and the data stays on its node meanwhile. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REMOVED_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_REMOVED_H

#include "leader.h"

void removed_start_pending_snapshots(struct snapshots *x); /* on the leader */

/* Hooks of struct feature. */
char *removed_describe_save_failure(struct describe *d, const struct task *t);
void removed_report_save_failures(struct sched *s, const struct problem_sink *to);

#endif
