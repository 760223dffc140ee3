// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/spread.h - images go from node to node: who leads says who has what, and carries nothing.
 *
 * Role     answers IMAGE_SOURCE with a node that has the image or gets it, once that one expects who asks.
 * Thread   [loop].
 * Limits   what is known of an image is kept while nodes get it, and SPREAD_KEEP_MS. Nothing is stored: the next leader
 *          asks who has it, and what is under way goes on without one.
 */
#ifndef ORLOP_SCHEDULER_SPREAD_H
#define ORLOP_SCHEDULER_SPREAD_H

#include "scheduler/core/sched.h"

enum { SPREAD_KEEP_MS = 60000 };

void spread_close(struct cluster *c); /* before the bus */

/* IMAGE_SOURCE, of api/methods.c. */
void spread_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
