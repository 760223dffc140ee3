// SPDX-License-Identifier: Apache-2.0
/* agent/usage/history.h - USAGE_HISTORY: reads the counters at each step of the clock, and keeps their rates in `hour`.
 *
 * Role     in memory alone: an agent that starts begins with a gap.
 * Thread   [loop]; one job of the pool at a time.
 * See      tests/bench/metrics: what it costs
 */
#ifndef ORLOP_AGENT_USAGE_HISTORY_H
#define ORLOP_AGENT_USAGE_HISTORY_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct history;

must_use int history_new(struct core *core, struct history **ret);
void history_close(struct history *h); /* NULL allowed */
void history_answer(const struct history *h, struct bus_stream *s, const uint8_t *body, size_t len);

#endif
