// SPDX-License-Identifier: Apache-2.0
/* Runs builds for clients elsewhere. Each BUILD_RUN stream is a tunnel to a new builder process (cli/node/build/builder.h),
 * which exits when the tunnel closes. Builders reach this node's image store through RUN/build.sock, which also works
 * on a worker node. Event loop only. */
#ifndef ORLOP_AGENT_IMAGES_BUILDS_H
#define ORLOP_AGENT_IMAGES_BUILDS_H

#include "agent/core/core.h"
#include "agent/images/images.h"

enum { AGENT_BUILDS_MAX = 8 };

/* The owner zeroes it and sets the first three members, which are borrowed. */
struct agent_builds {
    struct core *core;
    struct bus *bus;
    struct agent_images *images;
    struct bus_listener *listener; /* NULL until the first build */
    struct agent_build *running[AGENT_BUILDS_MAX];
};

/* BODY is the BuildNode of the request. */
void agent_builds_start_builder(struct agent_builds *all, struct bus_stream *s, const uint8_t *body,
                                size_t len);
/* Kills the builders. */
void agent_builds_close(struct agent_builds *all);

#endif
