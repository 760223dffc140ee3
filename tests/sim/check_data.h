// SPDX-License-Identifier: Apache-2.0
/* tests/sim/check_data.h - I36 (a stuck replica or job run blocks nothing else) and I37 (the only copy of data needs --force). */
#ifndef ORLOP_TESTS_SIM_CHECK_DATA_H
#define ORLOP_TESTS_SIM_CHECK_DATA_H

/* I37, at any moment: tries `node rm` for each node that is down, on a copy of the state. */
void check_only_copies(void);

/* Deploys an app on a settled cluster with one scheduler and several nodes, makes one worker
 * unavailable, and checks I36 and I37. Then restores the worker and removes the app. */
void check_degraded_cluster(void);

#endif
