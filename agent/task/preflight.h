// SPDX-License-Identifier: Apache-2.0
/* Serves NODE_PREFLIGHT for dry runs: checks ports, subnets, devices, sysctls, limits, security options and host paths as a start would, and
 * changes nothing. Event loop only. */
#ifndef ORLOP_AGENT_TASK_PREFLIGHT_H
#define ORLOP_AGENT_TASK_PREFLIGHT_H

#include "agent/network/ports.h"
#include "agent/volumes/mount_helper.h"
#include "proto/bus/bus.h"

void preflight_handle_request(struct core *core, const struct ports *ports, struct places *places,
                              struct bus_stream *stream, const uint8_t *body, size_t len);

#endif
