// SPDX-License-Identifier: Apache-2.0
/* A request whose response waits for a pool job. The client may disconnect before the job ends.
 * Event loop only, except that the job may read `cancelled`. */
#ifndef ORLOP_AGENT_CORE_PENDING_CALL_H
#define ORLOP_AGENT_CORE_PENDING_CALL_H

#include <stdatomic.h>

#include "proto/bus/bus.h"

struct pending_call {
    struct bus_stream *stream; /* NULL: closed */
    atomic_bool cancelled;
};

void pending_call_accept(struct pending_call *c, struct bus_stream *s);
/* Returns the stream to respond on, or NULL if it has closed. C may be freed afterwards. */
struct bus_stream *pending_call_detach_stream(struct pending_call *c);

#endif
