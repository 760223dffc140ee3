// SPDX-License-Identifier: Apache-2.0
/* Completes a dry run by asking the nodes whether they could start its containers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_PREFLIGHT_H
#define ORLOP_SCHEDULER_API_PREFLIGHT_H

#include "scheduler/core/sched.h"

/* Responds on STREAM with PLAN and the nodes' findings. APP is of the predicted state AFTER; all three are borrowed
 * only during the call. */
void preflight_check_and_respond(struct sched *s, struct bus_stream *stream,
                                 const struct state *after, const struct app *app,
                                 const Orlop__DryRunAnswer *plan);

#endif
