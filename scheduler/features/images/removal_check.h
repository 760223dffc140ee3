// SPDX-License-Identifier: Apache-2.0
/* Protects images in use on nodes whose release ignores ImageRef.in_use. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_REMOVAL_CHECK_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_REMOVAL_CHECK_H

#include "scheduler/fanout/fanout.h"

typedef void (*image_removal_send)(struct sched *s, struct bus_stream *stream,
                                   const Orlop__ImageRef *request);

/* Passes REQUEST to SEND. If such a node would delete an image in use, this fails STREAM or reduces the
 * request to the removal of tags, as a current node does. */
void image_removal_check(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *request,
                         image_removal_send send);

#endif
