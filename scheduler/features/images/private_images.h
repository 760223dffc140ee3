// SPDX-License-Identifier: Apache-2.0
/* Image requests of tenants for the images that they have imported (proto/model/tenant_image.h). Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_PRIVATE_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_PRIVATE_IMAGES_H

#include "scheduler/core/sched.h"

void private_images_import(struct sched *s, struct bus_stream *stream,
                           const Orlop__ImageImportRequest *r);
void private_images_remove(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r);
/* Removes from a node's response what is not the tenant's, for fanout_ops.narrow. */
void private_images_filter_list(const ProtobufCMessage *req, ProtobufCMessage *one);
/* False: R's tenant has no such image, and the request is left to the caller. */
bool private_images_resolve(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r);

#endif
