// SPDX-License-Identifier: Apache-2.0
/* Serves USAGE_HISTORY: samples the counters periodically and stores their rates (ring.h). The history is in memory,
 * and lost on an agent restart. Runs on the event loop, with one pool job at a time. */
#ifndef ORLOP_AGENT_USAGE_HISTORY_H
#define ORLOP_AGENT_USAGE_HISTORY_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct history;

must_use int history_new(struct core *core, struct history **ret);
void history_close(struct history *h); /* NULL allowed */
void history_answer(const struct history *h, struct bus_stream *s, const uint8_t *body, size_t len);

#endif
