// SPDX-License-Identifier: Apache-2.0
/* Adapts the manifest of a deployment, dry run or one-off container to the cluster, before its permissions are checked.
 * Only the result enters the log, so a new rewrite needs no state version. Loop thread only. */
#ifndef ORLOP_SCHEDULER_API_MANIFEST_REWRITE_H
#define ORLOP_SCHEDULER_API_MANIFEST_REWRITE_H

#include "proto/codec/arena.h"
#include "scope.h"

/* Changes the request REQ in place, with memory from A, if it has a manifest. A deployment's warnings are sent on STREAM. */
must_use int manifest_rewrite(const struct state *s, const struct scope *q,
                              struct bus_stream *stream, ProtobufCMessage *req, struct arena *a,
                              struct err *why);
/* The deployment that REQ is, or is a dry run of; or NULL. */
Orlop__AppApplyRequest *manifest_deployment_in(ProtobufCMessage *req);

#endif
