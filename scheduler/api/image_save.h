// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/image_save.h - IMAGE_SAVE of what a plain node has. [loop]
 *
 * Nobody would check its archive, and `image load` makes that everybody's. So a trusted node fetches each image by its digest,
 * which checks it, gives it its name, and writes the archive. */
#ifndef ORLOP_SCHEDULER_API_IMAGE_SAVE_H
#define ORLOP_SCHEDULER_API_IMAGE_SAVE_H

#include "scheduler/core/sched.h"

/* PLAIN says that it has the first of REQ's names. If the cluster knows none of them, there is nothing to check: it answers. */
void image_save_checked(struct sched *s, struct bus_stream *stream, const char *plain,
                        const ProtobufCMessage *req);

#endif
