// SPDX-License-Identifier: Apache-2.0
/* IMAGE_SAVE for images on a worker node. An archive from such a node is untrusted, and `image load` would share it
 * cluster-wide. So a trusted node fetches each image by digest, which verifies it, tags it and writes the archive.
 * Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SAVE_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_SAVE_H

#include "scheduler/core/sched.h"

/* Worker node PLAIN claims to have REQ's first image. It responds directly if the cluster knows none of the names. */
void image_save_via_trusted_node(struct sched *s, struct bus_stream *stream, const char *plain,
                                 const ProtobufCMessage *req);

#endif
