// SPDX-License-Identifier: Apache-2.0
/* Keeps the problem list current, and serves it as CLUSTER_STATUS. Supplies problems/derive.h with the status that
 * describe.h gives to all other requests. Loop thread only. The background scan uses about 2 % of a core at most, so
 * on a large cluster the list lags by some seconds. */
#ifndef ORLOP_SCHEDULER_API_PROBLEM_LIST_H
#define ORLOP_SCHEDULER_API_PROBLEM_LIST_H

#include "describe.h"
#include "scheduler/problems/problems.h"

struct app_facts problem_list_app_callbacks(struct describe *d);
void problem_list_tick(struct sched *s); /* once a second */
void problem_list_refresh_app(struct sched *s, const struct app *a);
void api__cluster_status(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
