// SPDX-License-Identifier: Apache-2.0
/* agent/usage/usage.h - TASK_USAGE: what the containers of this node take, their processes, and what they have written.
 *
 * Role     the loop says which there are, a job of the pool reads cgroups and /proc.
 * Thread   [loop]
 * Limits   USAGE_BYTES an answer, with its request; what does not fit is counted (TaskUsage.unlisted). To look at files may take
 *          minutes: meanwhile USAGE_WAITING_MAX questions of that tenant wait, and fewer that are for files again.
 */
#ifndef ORLOP_AGENT_USAGE_USAGE_H
#define ORLOP_AGENT_USAGE_USAGE_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum { USAGE_BYTES = BUS_FRAME_MAX, USAGE_PROCESSES_MAX = 10000 };
enum { USAGE_WAITING_MAX = 512, USAGE_FILES_WAITING_MAX = 8 };

struct image_store;
void usage_answer(struct core *c, struct image_store *images, struct bus_stream *s,
                  const uint8_t *body, size_t len);
bool usage_has_room(const struct core *c, const char *app, bool files); /* for one more question */

#endif
