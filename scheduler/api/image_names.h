// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/image_names.h - images by their names, also when the machine that gave a name is away.
 *
 * Role     nodes answer for images. What a name means besides is in the state (state/images.h): it is kept here, and
 *          used here where no node knows it.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_API_IMAGE_NAMES_H
#define ORLOP_SCHEDULER_API_IMAGE_NAMES_H

#include "route.h"

/* REQ is about the image NAME. KIND NULL: one node answers, which has it. */
void image_names_ask(struct sched *s, struct bus_stream *stream, const char *name, uint32_t method,
                     const ProtobufCMessage *req, const struct route_kind *kind);
void image_names_resolve(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r);
/* What R's name means there. The registry need not hear it from everybody: one node asks. */
void image_names_ask_registry(struct sched *s, struct bus_stream *stream, const Orlop__ImageRef *r);

/* Passed on to NODE ("": the client's own); the names that come of it are kept. */
void image_names_import(struct sched *s, struct bus_stream *stream,
                        const Orlop__ImageImportRequest *r);
void image_names_pull(struct sched *s, struct bus_stream *stream, const Orlop__ImagePullRequest *r);

/* For route_kind.done: of IMAGE_TAG, and of all that answer with an ImageRemoveAnswer. */
void image_names_tagged(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                        const char *node);
void image_names_removed(struct sched *s, const ProtobufCMessage *req, const ProtobufCMessage *one,
                         const char *node);

/* The machine that gave it M is away: those that are there have the image by its digest alone. */
bool image_names_is_orphan(const struct sched *s, const Orlop__ImageName *m);
/* For route_kind.finish: an ImageListAnswer gets the names of such images. */
int image_names_list(const struct sched *s, struct arena *a, ProtobufCMessage *sum);

/* route_kind's `counts`. For IMAGE_TAG: a plain node's image is the one that the cluster knows by that name or id. */
bool image_names_tag_counts(const struct sched *s, const ProtobufCMessage *req,
                            const ProtobufCMessage *one, const char *node);
/* For what is only read or sent away: the same, but what nobody else knows may be there alone. */
bool image_names_is_not_denied(const struct sched *s, const ProtobufCMessage *req,
                               const ProtobufCMessage *one, const char *node);
/* For IMAGE_INSPECT: that, and its config is that image's. */
bool image_names_inspection_counts(const struct sched *s, const ProtobufCMessage *req,
                                   const ProtobufCMessage *one, const char *node);

/* Which image NAME means needs no node's word. */
bool image_names_is_known(const struct sched *s, const char *name);
/* For IMAGE_NAME, in A. False: it is no name that the cluster knows, or A is full. */
bool image_names_entry(const struct sched *s, const char *name, struct arena *a,
                       Orlop__ImageName *ret);

#endif
