// SPDX-License-Identifier: Apache-2.0
/* Coordinates peer-to-peer image distribution. The leader responds to IMAGE_SOURCE with a source node, and carries
 * no image data. Sources are kept in memory until DISTRIBUTE_KEEP_MS after the last transfer. Running transfers survive
 * a leader change. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_DISTRIBUTE_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_DISTRIBUTE_H

#include "scheduler/core/feature.h"

enum { DISTRIBUTE_KEEP_MS = 60000 };

void distribute_close(struct sched *s); /* call before the bus closes */

/* Whether DEF's image was built or imported on a node that is down, and the last search found no other copy. */
bool distribute_image_is_lost(struct sched *s, const Orlop__Service *def);

method_handler distribute_handle_source_request; /* IMAGE_SOURCE */
method_handler image_relay_request;              /* IMAGE_FETCH, the fallback: image_relay.c */

#endif
