// SPDX-License-Identifier: Apache-2.0
/* The names that clients and the scheduler use for previews. */
#ifndef ORLOP_PROTO_MODEL_PREVIEW_H
#define ORLOP_PROTO_MODEL_PREVIEW_H

/* APP with this suffix stands for all previews of APP, as the owner of variables and of an age key. No app has such a name. */
#define PREVIEW_ALL_SUFFIX ".previews"

/* Every preview has this variable, with its main host name. */
#define PREVIEW_HOST_VARIABLE "ORLOP_PREVIEW_HOST"

/* Preview.state */
#define PREVIEW_COPYING "copying"
#define PREVIEW_READY "ready"
#define PREVIEW_REMOVING "removing"
/* A list has one of these instead of "ready" while the preview does not serve its last deployment. */
#define PREVIEW_EMPTY "empty"
#define PREVIEW_STARTING "starting"
#define PREVIEW_FAILED "failed"
#define PREVIEW_UNKNOWN "unknown"

#endif
