// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_PROGRAMS: which programs of deploy/programs this node lacks. Event loop only. */
#ifndef ORLOP_AGENT_HOST_PROGRAMS_H
#define ORLOP_AGENT_HOST_PROGRAMS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

void programs_handle_missing_query(struct core *core, struct bus_stream *stream,
                                   const uint8_t *body, size_t len);

#endif
