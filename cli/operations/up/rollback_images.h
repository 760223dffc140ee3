// SPDX-License-Identifier: Apache-2.0
/* Checks that the images of a rollback still exist. A cluster restore or a lost node can leave a revision without them,
 * and a rollback switches scheduled jobs and settings at once. The caller sends the requests. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ROLLBACK_IMAGES_H
#define ORLOP_CLI_OPERATIONS_UP_ROLLBACK_IMAGES_H

#include "api.pb-c.h"
#include "cli/core/args.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

struct rollback_images {
    const Orlop__App *now, *target; /* NOW may be NULL */
    const struct args *services;    /* none: all */
    struct arena *arena;

    Orlop__ImageRef request; /* for IMAGE_RESOLVE */
    const Orlop__ImageInfo *response;
    struct err error; /* of the request; at the end, why the rollback must be refused */
    size_t next;
};

/* True: send `request`, and call again. Only a definite "not found" refuses the rollback. */
bool rollback_images_next(struct rollback_images *x);

#endif
