// SPDX-License-Identifier: Apache-2.0
/* `orlop promote` on the leader: finds the commit and images that an app has accepted, shows what they would change in another
 * app, and stores them in its source. The poller then deploys them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_PROMOTION_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_PROMOTION_H

#include "scheduler/core/sched.h"

/* The dry runs in progress. Starts zeroed. */
struct promotion_plans {
    struct map by_app;
};

/* The handlers of SOURCE_PROMOTE and SOURCE_PROMOTE_PLAN. */
void promotion_handle_request(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req);
void promotion_handle_plan_request(struct sched *s, struct bus_stream *stream,
                                   const ProtobufCMessage *req);
void promotion_stop(struct sched *s);

#endif
