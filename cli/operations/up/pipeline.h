// SPDX-License-Identifier: Apache-2.0
/* Pins a manifest's images by digest, and completes it with their ports and volumes.
 * It does no I/O: `up` and the HTTP API call pipeline_next and perform each step that it returns. */
#ifndef ORLOP_CLI_OPERATIONS_UP_PIPELINE_H
#define ORLOP_CLI_OPERATIONS_UP_PIPELINE_H

#include "cli/client/client.h"
#include "pull_policy.h"

enum pipeline_step {
    PIPELINE_DONE,
    PIPELINE_REQUEST, /* send `request`, and set `response` or `error` */
    PIPELINE_PULL,    /* pull `image`, and set `response` to its ImageInfo on success */
    PIPELINE_BUILD,   /* build `service` */
    PIPELINE_WOULD_PULL,
    PIPELINE_WOULD_BUILD,
    PIPELINE_UNCHECKED, /* a dry run assumes the present `image`, although its registry may have a newer one */
    PIPELINE_MISSING,         /* no source has `image`; continue, to report the others too */
    PIPELINE_WARNING,         /* report `error` */
    PIPELINE_VOLUMES_UNKNOWN, /* `error` says why `volumes_from` lacks an image's volumes */
    PIPELINE_FAILED,          /* report `error` and stop */
};

struct pipeline {
    /* Set by the caller, with the rest zero. Responses must live as long as the app. */
    struct compose_project *project;
    Orlop__App *app;
    struct arena *arena;
    const struct strv *only; /* services; NULL or empty: all */
    struct pull_flags flags;
    bool keep_pinned; /* an image that already has its digest is not looked up */
    bool dry_run;
    bool offline; /* a dry run that contacts no registry */

    /* The current step. */
    Orlop__Service *service;
    const char *image;
    char path[256]; /* of the key in the Compose file */
    struct compose_pull policy;
    const char *lost_on; /* the unreachable node that had the image, or "" */
    bool pull_failed;
    uint32_t method;
    const ProtobufCMessage *request;
    const ProtobufCMessageDescriptor *response_type;
    Orlop__ImageRef ref; /* if this is the request and has `ask`, the caller adds the login */
    const void *response;
    struct err error;

    /* Private. */
    bool (*resume)(struct pipeline *p); /* true: `step` is set */
    enum pipeline_step step;
    struct image_use *uses;
    size_t n_uses, use, inspected;
    unsigned sources;            /* not tried yet */
    const char *foreign;         /* the digest of another app's build that has the name, or NULL */
    const char *foreign_builder; /* the app that built it */
    bool incomplete;
    bool provisional; /* a dry run looks for an image that the deployment would replace */
    Orlop__AppSpecRequest spec;
    const Orlop__App *deployed;
    struct volume_lender *lenders;
};

enum pipeline_step pipeline_next(struct pipeline *p);
/* Whether a later step reads the volumes or ports of `image`, so that resolving its digest is not enough. */
bool pipeline_needs_image_config(const struct pipeline *p);
/* After a dry run: adds the services whose digests a build or pull may still change. */
void pipeline_list_uncertain_services(const struct pipeline *p, struct strv *ret);

#endif
