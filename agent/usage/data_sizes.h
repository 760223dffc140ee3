// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_DATA_SIZES: measures entries of the inventory, and finds the mounts below bind mounts. Event loop only. */
#ifndef ORLOP_AGENT_USAGE_DATA_SIZES_H
#define ORLOP_AGENT_USAGE_DATA_SIZES_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

void data_sizes_serve(struct core *c, struct bus_stream *s, const uint8_t *body, size_t len);

#endif
