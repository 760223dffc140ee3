// SPDX-License-Identifier: Apache-2.0
/* Serves TASK_USAGE: containers' resource usage, processes and file changes. Call on the event loop; a pool job
 * reads cgroups and /proc.
 * Request and response share USAGE_BYTES; entries that do not fit are counted in TaskUsage.unlisted. File scans can
 * take minutes, so each tenant may queue USAGE_WAITING_MAX requests, and fewer scans. */
#ifndef ORLOP_AGENT_USAGE_USAGE_H
#define ORLOP_AGENT_USAGE_USAGE_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { USAGE_BYTES = BUS_FRAME_MAX, USAGE_PROCESSES_MAX = 10000 };
enum { USAGE_WAITING_MAX = 512, USAGE_FILES_WAITING_MAX = 8 };

struct image_store;
void usage_handle_request(struct core *c, struct image_store *images, struct bus_stream *s,
                          const uint8_t *body, size_t len);
bool usage_queue_has_capacity(const struct core *c, const char *app,
                              bool files); /* true if another request may be queued */

#endif
