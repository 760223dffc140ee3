// SPDX-License-Identifier: Apache-2.0
/* Serves USAGE_HISTORY: samples the counters periodically and stores their rates. The last hour is in memory, by replica
 * (ring.h); 30 days are on disk, by service (metric_store.h). Runs on the event loop, with one sampling job at a time. */
#ifndef ORLOP_AGENT_USAGE_HISTORY_H
#define ORLOP_AGENT_USAGE_HISTORY_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct history;

must_use int history_new(struct core *core, struct history **ret);
void history_close(struct history *h); /* NULL allowed */
void history_handle_request(const struct history *h, struct bus_stream *s, const uint8_t *body,
                            size_t len);

#endif
