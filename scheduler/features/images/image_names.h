// SPDX-License-Identifier: Apache-2.0
/* Resolves image names, even while the node that tagged an image is down. Nodes serve image requests; this module
 * records names in the state (state/images.h) and falls back on them. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_NAMES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_NAMES_H

#include "scheduler/fanout/fanout.h"

/* Sends REQ about the image NAME. With a NULL KIND, one node that has the image responds. */
void image_names_route_request(struct sched *s, struct bus_stream *stream, const char *name,
                               uint32_t method, const ProtobufCMessage *req,
                               const struct fanout_ops *kind);
void image_names_resolve(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r);
/* Resolves R's name at the registry, through a single node. */
void image_names_query_registry(struct sched *s, struct bus_stream *stream,
                                const Orlop__ImageRef *r);

/* Forward to the requested node ("": the client's), and record the resulting names. */
void image_names_import(struct sched *s, struct bus_stream *stream,
                        const Orlop__ImageImportRequest *r);
void image_names_pull(struct sched *s, struct bus_stream *stream, const Orlop__ImagePullRequest *r);

/* Records that NODE has removed the name FULL. */
void image_names_forget(struct sched *s, const char *full, const char *node);
/* fanout_ops.done for IMAGE_TAG, and for methods that return an ImageRemoveAnswer. */
void image_names_on_tagged(struct sched *s, const ProtobufCMessage *req,
                           const ProtobufCMessage *one, const char *node);
void image_names_on_removed(struct sched *s, const ProtobufCMessage *req,
                            const ProtobufCMessage *one, const char *node);

/* The node that assigned the name M is unavailable; other nodes know the image only by digest. */
bool image_names_node_is_unavailable(const struct sched *s, const Orlop__ImageName *m);
/* For fanout_ops.finish: an ImageListAnswer gets the names of such images. */
int image_names_add_offline_tags(const struct sched *s, struct arena *a, ProtobufCMessage *sum);

/* fanout_ops.counts for IMAGE_TAG: a worker node's image must match the cluster's record of that name or ID. */
bool image_names_tag_response_valid(const struct sched *s, const ProtobufCMessage *req,
                                    const ProtobufCMessage *one, const char *node);
/* The same for reads and exports, but also accepts an image of which the cluster has no record. */
bool image_names_digest_is_plausible(const struct sched *s, const ProtobufCMessage *req,
                                     const ProtobufCMessage *one, const char *node);
/* For IMAGE_INSPECT: also verifies the image config. */
bool image_names_inspection_is_valid(const struct sched *s, const ProtobufCMessage *req,
                                     const ProtobufCMessage *one, const char *node);

/* The digest that NAME stands for, abbreviated if NAME is a short ID. Free it. NULL: unknown. */
char *image_names_digest_prefix(const struct sched *s, const char *name, bool *ret_by_tag);
/* Whether NAME can be resolved without trusting a node. */
bool image_names_is_known(const struct sched *s, const char *name);
/* Builds an IMAGE_NAME request in A. False: NAME is unknown, or A is exhausted. */
bool image_names_lookup_record(const struct sched *s, const char *name, struct arena *a,
                               Orlop__ImageName *ret);
/* "NAME@DIGEST" if R's tenant has pulled R's name, and no imported image has that name; otherwise NULL. Free it. */
char *image_names_tenant_pinned_ref(struct sched *s, const Orlop__ImageRef *r);

#endif
