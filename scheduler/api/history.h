// SPDX-License-Identifier: Apache-2.0
/* Handlers for the methods of history.proto. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_HISTORY_H
#define ORLOP_SCHEDULER_API_HISTORY_H

#include "scheduler/core/sched.h"

void api__app_history(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__app_diff(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void api__removed_apps(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
