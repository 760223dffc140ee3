// SPDX-License-Identifier: Apache-2.0
/* Docker Compose's rules for when an image is pulled and when it is built. */
#ifndef ORLOP_CLI_OPERATIONS_UP_PULL_POLICY_H
#define ORLOP_CLI_OPERATIONS_UP_PULL_POLICY_H

#include "cli/compose/compose.h"

struct pull_flags {
    const char *pull; /* --pull; NULL: the file's policy */
    bool build, no_build;
    bool pull_built; /* always pull the images of services with `build` */
};

/* The sources of an image, in the order in which they are tried. */
enum {
    SOURCE_FRESH = 1 << 0, /* the cluster's image, unless it is stale and its tag has moved */
    SOURCE_PRESENT = 1 << 1,
    SOURCE_PULL = 1 << 2,
    SOURCE_FALLBACK = 1 << 3, /* the cluster's image, after a failed pull */
    SOURCE_BUILD = 1 << 4,
};

/* Returns a set of SOURCE_*. NAMED: the service has an `image` key. */
unsigned pull_policy_sources(const struct compose_pull *policy, bool named,
                             const struct pull_flags *flags);

#endif
